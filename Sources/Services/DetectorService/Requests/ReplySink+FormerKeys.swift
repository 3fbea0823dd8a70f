import PhiHeartbeatProtocol

extension ReplySink {
    /// A sink that adds the keys of version 0.1.0 to the answer to this request. Only the control socket has clients that old.
    func addingFormerKeys(for request: Result<ControlRequest, ControlError>) -> ReplySink {
        guard let document = try? request.get().documentOfAnswer else { return self }
        return ReplySink { reply in put(reply.map { document.addingFormerKeys(to: $0) }) }
    }
}
