"""Searches files for secrets, also inside the compressed blocks of RocksDB's tables and of archives."""
import ctypes
import pathlib
import re

ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"
FRAME_BYTES_MAX = 32 << 20
# LZ4 stores the first occurrence of random text as it is, but a chance match can interrupt it.
PART = 10


def zstd_frames(data):
    zstd = ctypes.CDLL("libzstd.so.1")
    zstd.ZSTD_findFrameCompressedSize.restype = zstd.ZSTD_decompress.restype = ctypes.c_ssize_t
    out = ctypes.create_string_buffer(FRAME_BYTES_MAX) if ZSTD_MAGIC in data else None
    for found in re.finditer(re.escape(ZSTD_MAGIC), data):
        rest = data[found.start():]
        size = zstd.ZSTD_findFrameCompressedSize(rest, ctypes.c_size_t(len(rest)))
        if size > 0:
            size = zstd.ZSTD_decompress(out, ctypes.c_size_t(FRAME_BYTES_MAX), rest, ctypes.c_size_t(size))
        if size > 0:
            yield ctypes.string_at(out, size)


def find(secrets, *paths):
    """SECRETS maps names to random texts. Gives {name: a file at or below PATHS that has a part of that text}."""
    found = {}
    for top in map(pathlib.Path, paths):
        for path in filter(pathlib.Path.is_file, [top, *top.rglob("*")]):
            try:
                data = path.read_bytes()
            except FileNotFoundError:  # A daemon has removed it meanwhile.
                continue
            for text in (data, *zstd_frames(data)):
                found.update({name: str(path) for name, secret in secrets.items()
                              if any(secret[i:i + PART].encode() in text for i in range(0, len(secret) - PART + 1, PART))})
    return found
