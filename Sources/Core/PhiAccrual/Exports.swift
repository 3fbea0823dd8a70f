// Instants and the names of nodes are part of this module's interface.
@_exported import PhiBasics
// The other modules of this package get jobs and their pings from the detector. None of them is public.
@_exported import PhiJobs
