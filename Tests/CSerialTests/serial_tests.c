#include "serial_tests.h"

#include <stdlib.h>

// A package has no setting for this, and Swift cannot run code before Swift Testing reads its configuration.
__attribute__((constructor)) static void run_tests_serially(void) {
    setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", "1", 0);
}
