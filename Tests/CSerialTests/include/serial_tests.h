// An executable of tests that links this runs one test at a time, as with `swift test --no-parallel`. There is nothing to call.
//
// Swift Testing otherwise starts all tests at once. A task of a service under test then waits for minutes behind the simulations.
