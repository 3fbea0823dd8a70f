// Instants and the names of nodes are part of this module's interface.
@_exported import PhiBasics
