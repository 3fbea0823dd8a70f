#include <math.h>

// Swift's static library for Glibc refers to hypotf, whose default version is that of glibc 2.35. With this definition, the programs
// also load with glibc 2.34, as on RHEL 9. Phi itself never calls it.
float hypotf(float x, float y) {
    return isinf(x) || isinf(y) ? INFINITY : (float)sqrt((double)x * x + (double)y * y);
}
