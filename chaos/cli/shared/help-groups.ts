/** Groups the commands of the top-level `--help`, and the flags of the long ones, by use. */
import { type Command, Help, type HelpConfiguration } from "@commander-js/extra-typings";

/** Names by heading, separated by spaces, in the order of the help. */
type Groups = Readonly<Record<string, string>>;

const COMMANDS: Groups = {
  "Start here:": "init run up limits",
  "Set up and look around:": "doctor list schema completion",
  "More ways to test:": "compare sim suite worker merge",
  "Inspect results:": "report trace replay shrink check audit",
  "Watch and break a running cluster:": "status console fault heal logs down",
  "Operate a running cluster:":
    "protect unprotect migrate level drain undrain resolve force-boot dr",
};

const USUAL = "Usual options:";
const UNDER_TEST = "system env-file without option site";
const TIMEOUTS = "failure-timeout lease assumed-rtt";

/** `settingOptions` sets the heading of each flag of chaos/plan/settings.ts that is not listed. */
const RUNS: Groups = {
  "Gates:": "baseline",
  "What to run:": "all system option level bed seed",
  "Load:": "",
  "Many runs:": "vary seeds runs time-limit keep-going resume require-marks jobs shard queue",
  "Your compose file (--system):": "columns env-file without site",
  "Output:": "reporter out json verbose",
  "Debugging:": "plan keep-cluster host-command",
};

const FLAGS: Readonly<Record<string, Groups>> = {
  init: {
    [USUAL]: "guest workload level",
  },
  up: {
    [USUAL]: "console level distance port data",
    "Cluster:": `guest ${UNDER_TEST} workload cluster`,
    "Sites:": "sites rtt route-factor dr",
    "Quorum:": "quorum quorum-site quorum-distance quorum-rtt peer-loss",
    "VMs:": "vms unprotected hardware preferred",
    "Timeouts and policies:": `${TIMEOUTS} policy release mismatch`,
    "Pool (Level 1):": "hosts host-memory tolerate pool-vms",
  },
  run: { [USUAL]: "guest workload failovers level max-downtime reporter bed", ...RUNS },
  sim: { [USUAL]: "seeds time-limit level keep-going", ...RUNS },
  limits: {
    [USUAL]: "distance objective guest workload request bed",
    "Link:": "rtt ping ssh route-factor jitter loss bandwidth quorum-rtt",
    "Application:":
      "rate value-bytes flush base-latency workload-option boot-ms data-size " +
      "load load-device load-unit load-interval",
    "System:": `${UNDER_TEST} level with-dr ${TIMEOUTS}`,
  },
  compare: { [USUAL]: "fault on for runs guest" },
};

/**
 * Call after adding all commands. A name stands under the first heading that lists it. What is not
 * listed comes last.
 */
export function groupCommands(program: Command): void {
  program.configureHelp({
    subcommandTerm: (command) => command.name(),
    ...grouped(COMMANDS, program.commands),
  });
  for (const command of program.commands) {
    const groups = FLAGS[command.name()];
    if (groups === undefined) continue;
    command.configureHelp({
      ...grouped(groups, command.options),
      styleTitle: (title) => (title === "Options:" ? "Other options:" : title),
    });
  }
}

interface Item {
  name(): string;
  helpGroup(heading: string): unknown;
}

function grouped(groups: Groups, items: readonly Item[]): HelpConfiguration {
  for (const [heading, names] of Object.entries(groups).toReversed()) {
    for (const item of items) if (names.split(" ").includes(item.name())) item.helpGroup(heading);
  }
  const headings = Object.keys(groups);
  const order = Object.values(groups).join(" ").split(" ");
  const rank = (list: readonly string[], word: string): number =>
    list.includes(word) ? list.indexOf(word) : list.length;
  return {
    // Commander would order the groups by when their items were added.
    groupItems(_added, visible, groupOf) {
      const sorted = visible.toSorted(
        (one, other) =>
          rank(headings, groupOf(one)) - rank(headings, groupOf(other)) ||
          rank(order, one.name()) - rank(order, other.name()),
      );
      return new Help().groupItems(sorted, sorted, groupOf);
    },
  };
}
