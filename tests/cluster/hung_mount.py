"""A file server that can hang, like an NFS hard mount: a FUSE view of a directory, without caching. It needs only /dev/fuse.

    share = HungMount(t.dir + "/share")    # create files in share.backing, which never hangs
    t.after.append(share.close)
    share.hang()                           # calls below share.path now wait
    share.resume()                         # and now complete

The formats are those of fuse(4) and linux/fuse.h, protocol 7.19. Mount it before starting daemons in other mount namespaces."""
import ctypes
import errno
import os
import select
import struct
import subprocess
import sys

LIBC = ctypes.CDLL(None, use_errno=True)
MNT_DETACH = 2
WRITE_MAX = 65536
OPERATIONS = {1: "lookup", 3: "getattr", 4: "setattr", 9: "mkdir", 10: "unlink", 11: "rmdir", 12: "rename", 14: "open", 15: "read",
              16: "write", 17: "statfs", 18: "release", 25: "flush", 26: "init", 27: "open", 28: "readdir", 29: "release", 35: "create"}
UNANSWERED = {2, 36, 42}  # FORGET, INTERRUPT, BATCH_FORGET


class HungMount:
    def __init__(self, path):
        self.path, self.backing = path, path + ".backing"
        os.makedirs(path, exist_ok=True)
        os.makedirs(self.backing, exist_ok=True)
        os.chmod(self.backing, 0o777)
        with open("/dev/fuse", "r+b", buffering=0) as device:
            fd = device.fileno()
            if LIBC.mount(b"hung", os.fsencode(path), b"fuse", 0, b"fd=%d,rootmode=40000,user_id=0,group_id=0,allow_other" % fd):
                raise OSError(ctypes.get_errno(), "cannot mount FUSE", path)
            self.server = subprocess.Popen([sys.executable, "-S", __file__, str(fd)], pass_fds=[fd], cwd=self.backing,
                                           stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        os.stat(path)

    def command(self, letter):
        self.server.stdin.write(letter)
        return self.server.stdout.read(1)

    def hang(self, killable=True):
        """Unless KILLABLE, a process that waits here survives SIGKILL until resume(). One that closes a file always does."""
        self.command(b"k" if killable else b"u")

    def resume(self):
        self.command(b"r")

    def has_waiters(self):
        """Whether a call is waiting, which shows that the fault took effect."""
        return self.command(b"?") == b"y"

    def close(self):
        LIBC.umount2(os.fsencode(self.path), MNT_DETACH)
        self.server.kill()
        self.server.communicate()


class Files:
    """Each operation takes a path below the working directory and the request's body, and returns the reply's body."""

    def __init__(self):
        self.nodes = {1: b"."}
        self.caller = (0, 0)

    def answer(self, request):
        _, opcode, unique, node, *self.caller = struct.unpack_from("IIQQII", request)
        if opcode in UNANSWERED:
            return b""
        error, body = errno.ENOSYS, b""
        try:
            if opcode in OPERATIONS:
                error, body = 0, getattr(self, OPERATIONS[opcode])(self.nodes.get(node), request[40:]) or b""
        except OSError as failure:
            error = failure.errno
        return struct.pack("IiQ", 16 + len(body), -error, unique) + body

    @staticmethod
    def child(path, name):
        return path + b"/" + name.split(b"\0")[0]

    @staticmethod
    def attributes(st):
        return struct.pack("6Q10I", st.st_ino, st.st_size, st.st_blocks, 0, int(st.st_mtime), 0, 0, 0, 0,
                           st.st_mode, st.st_nlink, st.st_uid, st.st_gid, 0, 4096, 0)

    def init(self, path, body):
        return struct.pack("4I2HI", 7, 19, 0, 0, 0, 0, WRITE_MAX)

    def lookup(self, path, body):
        st = os.stat(self.child(path, body))
        self.nodes[st.st_ino + 1] = self.child(path, body)
        return struct.pack("Q32x", st.st_ino + 1) + self.attributes(st)

    def getattr(self, path, body):
        return bytes(16) + self.attributes(os.stat(path))

    def setattr(self, path, body):
        valid, size, mode, uid, gid = struct.unpack_from("I12xQ44xI4xII", body)
        if valid & 1:
            os.chmod(path, mode & 0o7777)
        os.chown(path, uid if valid & 2 else -1, gid if valid & 4 else -1)
        if valid & 8:
            os.truncate(path, size)
        return self.getattr(path, b"")

    def mkdir(self, path, body):
        os.mkdir(self.child(path, body[8:]), struct.unpack_from("I", body)[0])
        os.chown(self.child(path, body[8:]), *self.caller)
        return self.lookup(path, body[8:])

    def create(self, path, body):
        flags, mode = struct.unpack_from("II", body)
        fd = os.open(self.child(path, body[16:]), flags, mode)
        os.fchown(fd, *self.caller)
        return self.lookup(path, body[16:]) + struct.pack("Q8x", fd)

    def unlink(self, path, body):
        os.unlink(self.child(path, body))

    def rmdir(self, path, body):
        os.rmdir(self.child(path, body))

    def rename(self, path, body):
        old, new = body[8:].split(b"\0")[:2]
        target = self.nodes[struct.unpack_from("Q", body)[0]]
        os.rename(self.child(path, old), self.child(target, new))
        self.lookup(target, new)

    def open(self, path, body):
        return struct.pack("Q8x", os.open(path, struct.unpack_from("I", body)[0] & (os.O_ACCMODE | os.O_APPEND)))

    def read(self, path, body):
        fd, offset, size = struct.unpack_from("QQI", body)
        return os.pread(fd, size, offset)

    def write(self, path, body):
        fd, offset = struct.unpack_from("QQ", body)
        return struct.pack("I4x", os.pwrite(fd, body[40:], offset))

    def readdir(self, path, body):
        """One entry a call. Its inode number is the offset, so that removing entries does not move the others."""
        offset = struct.unpack_from("QQ", body)[1]
        inode, name = min(((e.inode(), e.name) for e in os.scandir(path) if e.inode() > offset), default=(0, b""))
        return name and struct.pack("QQII", inode, inode, len(name), 0) + name + bytes(-len(name) % 8)

    def statfs(self, path, body):
        st = os.statvfs(path)
        return struct.pack("5Q3I28x", st.f_blocks, st.f_bfree, st.f_bavail, st.f_files, st.f_ffree, st.f_bsize, 255, st.f_frsize)

    def flush(self, path, body):
        """Implemented so that close(2) waits for the server, as on NFS."""

    def release(self, path, body):
        os.close(struct.unpack_from("Q", body)[0])


def serve(device):
    """The kernel lets a caller be killed only until its request has been read."""
    files, mode, requests = Files(), b"r", []
    os.umask(0)
    os.set_blocking(device, False)
    while True:
        try:
            if requests and mode == b"r":
                reply = files.answer(requests.pop(0))
                if reply:
                    os.write(device, reply)
            elif 0 in select.select([0] if mode == b"k" else [0, device], [], [])[0]:
                letter = os.read(0, 1)
                if not letter:
                    return
                mode = mode if letter == b"?" else letter
                os.write(1, b"y" if requests or select.select([device], [], [], 0)[0] else b"n")
            else:
                requests.append(os.read(device, 2 * WRITE_MAX))
        except OSError as failure:
            if failure.errno == errno.ENODEV:  # unmounted
                return
            if failure.errno not in (errno.ENOENT, errno.EAGAIN):  # the caller was killed
                raise


if __name__ == "__main__":
    serve(int(sys.argv[1]))
