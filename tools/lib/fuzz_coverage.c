// Keeps libFuzzer from taking longer than the parsers. The linker's --wrap puts these functions between it and the program.
//
// It clears and reads all counters of coverage for each input, so it is shown only the pages of them that its target has touched.
// It finds magic numbers by noting each comparison, and those of a share of the inputs are enough for that.
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

enum { PAGE = 4096 };

void __real___sanitizer_cov_8bit_counters_init(uint8_t *start, uint8_t *end);
int __real_LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static uint8_t *counters, *countersEnd;
static uint8_t *isShown;  // by page
static int notesComparisons;

#define FOR_SOME_INPUTS(name, First, Second) \
    void __real___sanitizer_cov_trace_##name(First first, Second second); \
    void __wrap___sanitizer_cov_trace_##name(First first, Second second) { \
        if (__builtin_expect(notesComparisons, 0)) __real___sanitizer_cov_trace_##name(first, second); \
    }
FOR_SOME_INPUTS(cmp1, uint8_t, uint8_t)
FOR_SOME_INPUTS(cmp2, uint16_t, uint16_t)
FOR_SOME_INPUTS(cmp4, uint32_t, uint32_t)
FOR_SOME_INPUTS(cmp8, uint64_t, uint64_t)
FOR_SOME_INPUTS(const_cmp1, uint8_t, uint8_t)
FOR_SOME_INPUTS(const_cmp2, uint16_t, uint16_t)
FOR_SOME_INPUTS(const_cmp4, uint32_t, uint32_t)
FOR_SOME_INPUTS(const_cmp8, uint64_t, uint64_t)
FOR_SOME_INPUTS(switch, uint64_t, uint64_t *)

// Each module calls it with the counters of the whole program.
void __wrap___sanitizer_cov_8bit_counters_init(uint8_t *start, uint8_t *end) {
    if (counters) return;
    counters = start, countersEnd = end;
    isShown = calloc((size_t)(end - start) / PAGE + 2, 1);
}

// Nobody clears the other pages, so they need only be looked at now and then.
static void showTouchedPages(void) {
    uint8_t *start = counters;
    for (size_t page = 0; start < countersEnd; page++) {
        uint8_t *end = start + (PAGE - (uintptr_t)start % PAGE);
        if (end > countersEnd) end = countersEnd;
        uint8_t touched = 0;
        if (!isShown[page]) {
            for (uint8_t *counter = start; counter < end; counter++) touched |= *counter;
        }
        if (touched) {
            isShown[page] = 1;
            __real___sanitizer_cov_8bit_counters_init(start, end);
        }
        start = end;
    }
}

int __wrap_LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count) {
    static size_t inputs;
    notesComparisons = inputs % 8 == 0;
    int result = __real_LLVMFuzzerTestOneInput(bytes, count);
    // The first inputs are the corpus.
    if (++inputs < 4096 || inputs % 256 == 0) showTouchedPages();
    return result;
}
