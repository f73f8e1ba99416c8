/** Groups the commands in the top-level `--help` by use. */
import { type Command, Help } from "@commander-js/extra-typings";

const GROUPS: Readonly<Record<string, readonly string[]>> = {
  "Get started:": ["init", "doctor", "list", "schema", "completion"],
  "Run chaos tests:": ["run", "sim", "worker", "suite", "merge"],
  "Measure and compare:": ["limits", "compare"],
  "Inspect results:": ["report", "trace", "replay", "shrink", "check", "audit"],
  "Run a cluster:": ["up", "status", "console", "fault", "heal", "logs", "down"],
  "Operate a running cluster:": [
    "protect",
    "unprotect",
    "migrate",
    "level",
    "drain",
    "undrain",
    "resolve",
    "force-boot",
    "dr",
  ],
};

/** Call after adding all commands. An unlisted command appears under "Commands:". */
export function groupCommands(program: Command): void {
  for (const [heading, names] of Object.entries(GROUPS)) {
    for (const command of program.commands) {
      if (names.includes(command.name())) command.helpGroup(heading);
    }
  }
  const order = Object.values(GROUPS).flat();
  const standard = new Help();
  program.configureHelp({
    subcommandTerm: (command) => command.name(),
    visibleCommands: (command) =>
      standard
        .visibleCommands(command)
        .toSorted((one, other) => order.indexOf(one.name()) - order.indexOf(other.name())),
    // Commander would order the groups by when their commands were added.
    groupItems: (_added, visible, groupOf) => standard.groupItems(visible, visible, groupOf),
  });
}
