/** Lists what changed in a history, for its page and for the terminal. */
import { revisionText } from "../model/format.ts";
import { differencesBetween } from "../model/series.ts";
import type { Build } from "./builds.ts";
import { formatValue, type Trend, trunkOf } from "./trends.ts";

export interface HistoryChange {
  readonly trend: Trend;
  readonly text: string;
  readonly tone: "pass" | "fail" | "unknown";
  readonly build: Build;
  readonly previous?: Build;
}

/** Newest first. */
export function changesIn(trends: readonly Trend[]): readonly HistoryChange[] {
  const trunk = trunkOf([...new Set(trends.flatMap(({ builds }) => builds))]);
  return trends
    .flatMap((trend) => [
      ...stepsOf(trend),
      ...regressionsOf(trend),
      ...startOf(trend, trends, trunk),
    ])
    .sort((left, right) => right.build.date.localeCompare(left.build.date));
}

export function nameOfBuild({ date, project }: Build): string {
  return `${date.slice(0, 16).replace("T", " ")}, ${revisionText(project)}`;
}

function stepsOf(trend: Trend): readonly HistoryChange[] {
  return trend.series.flatMap(({ figure, changes }) =>
    changes.map(({ from, to, isConfirmed, build, previous }): HistoryChange => {
      const range = `from ${formatValue(figure, from)} to ${formatValue(figure, to)}`;
      const text = `${figure.label} ${to > from ? "rose" : "fell"} ${range}${isConfirmed ? "" : " (not yet confirmed)"}`;
      return { trend, text, tone: to > from ? "fail" : "pass", build, previous };
    }),
  );
}

function regressionsOf(trend: Trend): readonly HistoryChange[] {
  return trend.regressions.map(({ build, why }) => ({
    trend,
    text: `Against its baseline, ${why}`,
    tone: "fail",
    build,
  }));
}

/** New conditions start a new line, which must not hide what they did to the figures. */
function startOf(trend: Trend, all: readonly Trend[], trunk: string): readonly HistoryChange[] {
  const [build] = trend.builds;
  if (build === undefined) return [];
  const earlierOn = (branch: string | null): readonly { other: Trend; previous: Build }[] =>
    all
      .filter(
        (other) =>
          other.scenario === trend.scenario &&
          other.setting === trend.setting &&
          other.branch === branch,
      )
      .flatMap((other) => {
        const previous = other.builds.findLast(({ date }) => date < build.date);
        return previous === undefined ? [] : { other, previous };
      })
      .sort((left, right) => right.previous.date.localeCompare(left.previous.date));
  const [last] = [...earlierOn(trend.branch), ...earlierOn(trunk)];
  const differences = last === undefined ? [] : differencesBetween(last.other, trend);
  if (last === undefined || differences.length === 0) return [];
  const { other, previous } = last;
  const figures = trend.series.flatMap(({ figure, points: [to] }, index) => {
    const from = other.series[index]?.points.find((point) => point.build === previous);
    if (from === undefined || to === undefined) return [];
    return `${figure.label} ${formatValue(figure, from.value)} → ${formatValue(figure, to.value)}`;
  });
  const text = [`New conditions: ${differences.join(", ")}`, ...figures].join(". ");
  return [{ trend, text, tone: "unknown", build, previous }];
}
