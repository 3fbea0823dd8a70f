#!/usr/bin/env python3
"""The first level of the default detector for one node. docs/internals/arithmetic.md explains the idea. All times are seconds.

    tools/reference/adaptive.py > Tests/Core/PhiAccrualTests/References/adaptive.csv

writes invented lives, with φ at the end of each gap and the timeout after it. AdaptiveReferenceTests compares the Swift model with them.
The node has no group, no profile, and no send times. If it announces an interval, it keeps that interval in its first 16 gaps.
Otherwise, its first five gaps are alike, and span less than ten seconds.
"""
import math
import random
from bisect import bisect_left
from dataclasses import dataclass

EDGES = [-(2 ** -8.25)] + [2 ** ((k - 34) / 4) for k in range(1, 63)]
MINIMUM, MAXIMUM, PRICE = 3.2, 15, 15_000
STALL_MEMORY = 100 * 86_400


def alike(one: float, other: float, factor: float) -> bool:
    return one <= factor * other and other <= factor * one


@dataclass
class Pace:
    announced: float
    mean: float
    peak: float
    weight: int
    mean_stretch: float = 1
    silence: float = 0
    missing: float = 0
    silences: float = 0
    streak: int = 0
    was_long: bool = False

    @property
    def interval(self) -> float:
        return self.announced if alike(self.mean, self.announced, 1.25) else self.mean

    @property
    def scale(self) -> float:
        return self.interval * math.sqrt(min(max(1, self.peak / self.interval), 8))

    @property
    def cover(self) -> float:
        keep_coming = not self.announced or self.silences > 2
        return 1.5 * self.peak if keep_coming and self.missing < min(self.silence, self.peak) / 1.5 else 0

    def observe(self, gap: float, rise: int, is_foreseen: bool) -> None:
        interval = self.interval
        self.weight += 1
        self.mean_stretch += (self.scale / interval - self.mean_stretch) / min(self.weight, 1024)
        if gap > self.peak:
            known = max(self.peak, self.silence) if self.silences > 1 else self.peak
            self.peak = gap if is_foreseen else min(gap, max(4 * known, 8 * interval))
        else:
            self.peak -= min(0.0285 * (self.peak - gap), gap * max(1 / 7, self.peak / 300))
        self.missing += gap - self.announced if self.announced else (rise - 1) * interval - max(0, interval - gap)
        if gap > 10 * self.announced > 0:
            self.silence = gap
            self.silences = min(4, self.silences + 1)
        elif alike(gap, self.announced, 1.25):
            self.silences = max(0, self.silences - 2 * gap / self.peak)
        self.silence = self.silence if self.announced else self.peak
        self.missing = min(max(0, self.missing), self.silence, self.peak)

        step = gap / rise
        side = (step > 1.25 * self.mean) - (step < self.mean / 1.25)
        self.streak = self.streak + side if side * self.streak > 0 else side
        memory = max(8, 96 / max(1, self.streak * self.streak))
        moved = self.mean + (min(step, 4 * self.mean) - self.mean) / min(self.weight, memory)
        elapsed = max(gap, self.announced) if self.mean > self.announced else gap
        self.mean = max(moved, self.mean - elapsed / 7, min(self.mean, self.announced, self.peak))
        self.peak = max(self.peak, self.mean)
        self.was_long = gap > MINIMUM * interval


@dataclass
class Stall:
    length: float = 0
    distance: float = 0
    age: float = 0
    count: int = 0

    @property
    def time_left(self) -> float:
        return min(max(3 * self.distance, 10 * self.length), STALL_MEMORY) - self.age

    @property
    def is_expected(self) -> bool:
        return self.count >= 5 and self.age < min(3 * self.distance, STALL_MEMORY)

    def recur(self, gap: float) -> None:
        self.count = 2 if self.age >= 8 * self.distance else self.count + 1
        self.distance = max(self.age, 0.95 * self.distance)
        self.length = max(gap, 0.98 * self.length)
        self.age = 0


class Model:
    def __init__(self, interval: float, is_announced: bool) -> None:
        """Without an announcement, the interval is the node's first gap."""
        self.pace = Pace(interval if is_announced else 0, interval, interval, 4 if is_announced else 1)
        self.age = 0 if is_announced else 1
        self.counts = [0.0] * 64
        self.counted = 0
        self.stalls = [Stall(), Stall()]
        self.period: list[float] = []
        self.threshold = self.choose()

    def shares(self) -> tuple[list[float], list[float]]:
        """The share of gaps beyond each edge, and the part of it that outages make up."""
        beyond = [sum(self.counts[k + 1:51]) for k in range(63)]
        tail = next(k for k in range(1, 63) if beyond[k] <= 2)
        fitted = [beyond[0] + 10] + [(beyond[min(k, tail)] + 0.25) * min(1, EDGES[tail] / EDGES[k]) ** 3 for k in range(1, 63)]
        total = sum(self.counts) + 10
        outages = [max(0, sum(self.counts[max(k, 50) + 1:]) - 2) / total for k in range(63)]
        experience = max(total, min(self.age, 50_000))
        prior = [0.5 * (1 + 2 * max(0, edge)) ** -1.5 for edge in EDGES]
        return [min(1, fitted[k] / total + outages[k] + prior[k] / experience) for k in range(63)], outages

    def share(self, lateness: float, shares: list[float]) -> float:
        if lateness > EDGES[-1]:
            return shares[-1] * math.pow(lateness / EDGES[-1], -1.5)
        k = bisect_left(EDGES, lateness)
        low, above = (EDGES[k - 1], shares[k - 1]) if k else (-self.pace.interval / self.pace.scale, 1.0)
        if low < 0:
            return above + (shares[k] - above) * (lateness - low) / (EDGES[k] - low)
        return above * math.pow(shares[k] / above, 4 * math.log2(lateness / low))

    def phi(self, silence: float) -> float:
        return -math.log10(self.share((silence - self.pace.interval) / self.pace.scale, self.shares()[0]))

    @property
    def allowance(self) -> float:
        """A new node without an announcement has five minutes for each of its first steps."""
        return 300 if not self.pace.announced and self.age < 5 else 0

    @property
    def maximum(self) -> float:
        frequent = [stall for stall in self.stalls if stall.is_expected and max(stall.age, stall.distance) < 58 * 60]
        lifts = [] if self.pace.announced else [1.25 * stall.length for stall in frequent]
        return max(MAXIMUM * (self.pace.announced or self.pace.interval), 3, self.pace.cover, self.allowance, *lifts)

    def choose(self) -> float:
        shares, outages = self.shares()
        last = min(62, bisect_left(EDGES, self.maximum / self.pace.interval - 1))
        cost, cheapest = min((EDGES[k] * self.pace.mean_stretch + PRICE * shares[k], EDGES[k]) for k in range(1, last + 1))
        covering = (self.pace.cover - self.pace.interval) / self.pace.scale
        if covering > 128 and 128 * self.pace.mean_stretch < cost:
            cheapest = covering
        budget = 1 / max(1000, 10 * self.age)
        if 10 * self.age >= PRICE or (covering > 128 and outages[last] > budget):
            return cheapest
        budget += outages[last]
        low, high = 0.0, min(128, cheapest)
        for _ in range(40):
            middle = (low + high) / 2
            low, high = (middle, high) if self.share(middle, shares) > budget else (low, middle)
        return high

    @property
    def timeout(self) -> float:
        pace = self.pace
        floors = [1.25 * stall.length for stall in self.stalls if stall.is_expected and stall.length < 1.1 * self.maximum]
        if pace.announced and pace.cover > MAXIMUM * max(pace.interval, pace.announced):
            floors.append(pace.cover)
        minimum = MINIMUM * max(pace.interval, pace.announced)
        return min(max(pace.interval + self.threshold * pace.scale, minimum, self.allowance, *floors), self.maximum)

    def count_stall(self, gap: float) -> None:
        new = Stall(gap, count=1)
        weakest = min((0, 1), key=lambda index: self.stalls[index].time_left)
        if known := [stall for stall in self.stalls if alike(gap, stall.length, 1.5) and stall.age < STALL_MEMORY]:
            known[0].recur(gap)
        elif new.time_left >= self.stalls[weakest].time_left:
            self.stalls[weakest] = new

    def observe(self, gap: float, rise: int) -> None:
        pace = self.pace
        is_long = gap > MINIMUM * pace.interval
        if not (is_long and pace.was_long):
            is_outage = gap > max(MAXIMUM * pace.interval, 3, pace.cover)
            self.counts[bisect_left(EDGES, (gap - pace.interval) / (pace.interval if is_outage else pace.scale))] += 1
            self.counted += 1
            if self.counted % 32 == 0:
                self.counts = [count * 2 ** (-32 / 6000) for count in self.counts]

        for stall in self.stalls:
            stall.age += gap
        if is_long and not pace.was_long:
            self.count_stall(gap)

        pace.observe(gap, rise, any(stall.count >= 3 and stall.age == 0 and stall.length > stall.distance / 2 for stall in self.stalls))
        self.period.append(gap)
        if len(self.period) >= 144 and sum(self.period) >= 29 * 60:
            pace.peak = min(pace.peak, max(self.period))
            if pace.mean > max(self.period):
                pace.mean = sum(self.period) / len(self.period)
            self.period = []
        self.age += 1
        if self.age in (1, 2, 4, 8, 16) or self.age % 32 == 0 or gap > 2 * pace.interval:
            self.threshold = self.choose()


def main() -> None:
    draw = random.Random(1)

    def steps(count: int, pace: float, spread: float = 0.02) -> list[float]:
        return [pace * draw.uniform(1 - spread, 1 + spread) for _ in range(count)]

    lives = {
        "lossy": (1, [1 + int(draw.expovariate(1.5)) + draw.uniform(-0.1, 0.1) for _ in range(1600)]),
        "stalls": (1, [gap for length in (9, 9, 40, 9, 9, 9, 9) for gap in steps(1, length) + steps(50, 1)]),
        "batches": (1, [gap for size in (20, 30, 22, 40, 25, 20) for gap in steps(1, size) + steps(size - 1, 0.002)]
                    + [86_400, 20] + [0.002] * 19 + steps(100, 1)),
        "worker": (0, [gap * (30 if draw.random() < 0.1 else 1) for gap in steps(300, 1, 0.2)]),
        "bursts": (0, [gap for _ in range(12) for gap in steps(1, 2000, 0.6) + steps(9, 1)]),
        "phases": (0, [gap for _ in range(7) for gap in steps(150, 1) + steps(4, 30)]),
        "changes": (0, steps(40, 3000, 0.5) + steps(320, 20, 0.5) + steps(100, 2)),
    }
    print("life,announced_ms,gap_ms,step,phi,timeout_seconds")
    for name, (announced, gaps) in lives.items():
        model = Model(1, is_announced=bool(announced))
        for milliseconds in (round(1000 * gap) for gap in steps(16, 1) + gaps):
            gap = milliseconds / 1000
            rise = round(gap) if name == "lossy" else 1
            phi = model.phi(gap)
            model.observe(gap, rise)
            print(f"{name},{1000 * announced},{milliseconds},{rise},{phi:.3f},{model.timeout:.5g}")


if __name__ == "__main__":
    main()
