import PhiTestSupport
import Testing

@Suite struct `The mark of a known loss` {
    @Test func `passes only while the harm is as large as it says`() {
        #expect(LossChange(measured: 50, known: 50, acceptable: 30) == nil)
        #expect(LossChange(measured: 50.2, known: 50, acceptable: 30) == nil)
        #expect(LossChange(measured: 51, known: 50, acceptable: 30) == .larger)
        #expect(LossChange(measured: 49, known: 50, acceptable: 30) == .smaller)
        #expect(LossChange(measured: 30, known: 50, acceptable: 30) == .mended)
    }

    @Test func `cannot stand on what is no harm`() {
        #expect(LossChange(measured: 0, known: 0, acceptable: 0) == .mended)
        #expect(LossChange(measured: 20, known: 20, acceptable: 30) == .mended)
    }

    @Test(arguments: [Double.infinity, .nan]) func `needs a finite bound and a finite measurement`(value: Double) {
        #expect(LossChange(measured: 50, known: value, acceptable: 30) != nil)
        #expect(LossChange(measured: value, known: 50, acceptable: 30) != nil)
        #expect(LossChange(measured: value, known: value, acceptable: 30) != nil)
    }
}
