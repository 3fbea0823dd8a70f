import PhiAccrual

extension DetectorSpec {
    package static func normal(window: Int = 1000, floor: Double = 0.1) -> DetectorSpec {
        DetectorSpec(NormalModel.Parameters(window: window, floor: floor))
    }

    package static func fixed() -> DetectorSpec { DetectorSpec(FixedModel.Parameters()) }
}
