/* log/raft/log_format.h: the files of libraft 0.15.0, for log_scan.c and log_create.c. Numbers are little-endian.
 *
 *   metadata1, metadata2      u64 format, version, term, vote. Written in turn; no checksum.
 *   FIRST-LAST, open-N        u64 format, then batches. An open segment is padded with zeros.
 *   batch                     u32 CRC of the header, u32 CRC of the data, header, data
 *   header                    u64 count, then for each entry: u64 term, u8 type, 3 unused, u32 length
 *   snapshot-TERM-INDEX-TIME  a struct log_pointer; no checksum
 *   the same with .meta       u64 format, u64 CRC of the rest, u64 configuration index, u64 length, configuration
 *   configuration             u8 format, u64 count, then for each member: u64 id, address with its NUL, u8 role */
#ifndef LOG_RAFT_LOG_FORMAT_H
#define LOG_RAFT_LOG_FORMAT_H

#include <stddef.h>

enum {
	DISK_FORMAT = 1,
	METADATA_BYTES = 32,
	SNAPSHOT_META_HEAD = 32,
	BATCH_HEAD = 16,
	BATCH_ENTRY_HEAD = 16,
	NOBODY_ID = 1 /* the only member in a log from log_create */
};

/* libraft's CRC, which differs from zlib's. The library is linked statically but does not declare it. */
unsigned byteCrc32(const void *buf, size_t size, unsigned init);

#endif
