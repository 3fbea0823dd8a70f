// A file that imports Platform can call the C library.
@_exported import Glibc
