import PhiAccrual
import PhiArrivalReport
import PhiCharts
import PhiComparison
import PhiEvaluation
import PhiEvents

/// The promised share of gaps for each φ against the observed share.
enum CalibrationChart {
    static func chart(_ diagnostics: TraceDiagnostics) -> Chart? {
        guard let fewest = diagnostics.views.first?.calibration.last?.promisedShare else { return nil }
        var chart = Chart(
            title: "Calibration of φ on the trace \(diagnostics.name.shown)",
            forCalibrations: diagnostics.views.flatMap(\.calibration), downTo: fewest)
        for view in diagnostics.views.reversed() {
            let pen = DetectorStyles.pen(of: view.detector)
            chart.marks.append(.line(view.calibration.map { Point($0.promisedShare, $0.observedShare) }, pen))
            let reliable = view.calibration.filter(\.isSignificant)
            guard view.detector == diagnostics.views.first?.detector else {
                chart.marks.append(.dots(reliable.map { Point($0.promisedShare, $0.observedShare) }, pen))
                continue
            }
            chart.marks.append(.notedDots(reliable.map(Mark.NotedPoint.init), pen))
        }
        chart.legend =
            diagnostics.views.enumerated().map { number, view in
                .init(
                    DetectorRegistry.title(of: view.detector), DetectorStyles.pen(of: view.detector),
                    number == 0 ? .lineWithDots : .line)
            } + chart.legend
        return chart
    }
}
