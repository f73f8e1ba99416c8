/** The summary of a scenario campaign. */

export interface Round {
  readonly n: number;
  /** A line for each group of seeds that did not pass. */
  readonly bad: readonly string[];
}

export interface Tally {
  readonly seeds: number;
  readonly bad: readonly string[];
}

export function renderCampaign(
  tallies: ReadonlyMap<string, Tally>,
  of: {
    readonly date: string;
    readonly commit: string;
    readonly cores: number;
    readonly node: string;
    readonly minutes: number;
    /** First seed of each scenario. */
    readonly from: number;
  },
): string {
  const { date, commit, cores, node, minutes, from } = of;
  const all = [...tallies.values()].reduce((sum, { seeds }) => sum + seeds, 0);
  const failed = [...tallies].filter(([, { bad }]) => bad.length > 0).map(([name]) => name);
  const result = failed.length === 0 ? "All passed." : `Did not pass: ${failed.join(", ")}.`;
  const ran = [...tallies.values()].filter(({ seeds }) => seeds > 0).length;
  return [
    `\`npm run campaign\` on ${date} at ${commit}; ${cores} cores, Node ${node}.`,
    `${all} runs of ${ran} scenarios in \`sim\`, from seed ${from}, took ${minutes.toFixed(1)} min. ${result}`,
  ].join("\n");
}
