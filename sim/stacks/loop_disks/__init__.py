"""A real loss of unsynced writes: for one drill, a server's volume is an ext4 file system on a loop device."""
