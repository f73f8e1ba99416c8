/**
 * Assembles the `faultline` command line from the `*-program.ts` files, and runs it for main.ts.
 * Those files only declare commands and options. Implementations load on demand to keep `--help`
 * fast.
 */
import { Argument, Command, CommanderError } from "@commander-js/extra-typings";
import { escapeLines } from "../../harness/support/input/escape.ts";
import { wrapMessage } from "../../reports/support/screen.ts";
import { addClusterCommands, addFaultFlags } from "./cluster/cluster-program.ts";
import type { PlaceOptions } from "./cluster/place.ts";
import { addCheckCommands, addPlanCommands, addViewCommands } from "./inspect/inspect-program.ts";
import { addCompare, addLimits } from "./measure/measure-program.ts";
import { addMerge, addRunCommands, addSuite, addWorker } from "./run/run-program.ts";
import { watchNumbers } from "./shared/ambiguous-numbers.ts";
import { reportFailure } from "./shared/failure.ts";
import { heartbeatOf } from "./shared/heartbeat.ts";
import { groupCommands } from "./shared/help-groups.ts";
import { refuseSecondValues } from "./shared/repeated-flags.ts";
import { EXIT_HELP, type Shell, STATUS } from "./shared/shell.ts";
import { addSystemOptions } from "./shared/system-options.ts";
import { addStartCommands } from "./start/start-program.ts";

const INTRODUCTION = `Break a pair of hosts under load, and measure downtime, lost writes and the
divergence of their disks. It has three uses:

1. Test failover in CI
   faultline init --guest ./compose.yml
   faultline run level2/kill-active --guest ./compose.yml \\
     --workload ./requests.http --failovers 10
2. Run a local cluster
   faultline init --guest ./compose.yml --workload ./requests.http
   export COMPOSE_FILE=compose.yml:faultline.yml
   docker compose up -d --wait
3. Find how far apart two sites can be
   faultline limits --guest ./compose.yml#db --workload ./requests.http \\
     --distance 150mi --objective "request p95 < 300ms"

Without Docker or an application, try: faultline run smoke --reporter html

Level 1 restarts the VM on another host, from shared storage.
Level 2 mirrors its disk: after a failure, the standby boots the VM.
Level 3 also mirrors its memory: the VM runs on, and clients stay connected.`;

/** These run clusters to their end, or build images. `suite` says for itself what it waits for. */
const WAITING_COMMANDS = ["run", "sim", "compare", "limits", "replay", "shrink", "init"];

/** Runs one command line, without the program's own name. Returns the exit status. */
export async function runProgram(
  argv: readonly string[],
  version: string,
  shell: Shell,
): Promise<number> {
  let status: number = STATUS.done;
  const end = (result: number): void => {
    status = result;
  };
  const heartbeat = heartbeatOf(shell);
  const program = buildProgram(version, heartbeat.shell, end);
  let given: PlaceOptions = {};
  program.hook("preAction", async (_program, command) => {
    given = command.opts();
    const { json, keepCluster, workload }: Readonly<Record<string, unknown>> = command.opts();
    if (typeof workload === "string") {
      const { refuseForeignWorkload } = await import("./shared/foreign-workloads.ts");
      refuseForeignWorkload(workload, command.name(), shell.cwd);
    }
    if (WAITING_COMMANDS.includes(command.name()) && !json && !keepCluster) heartbeat.start();
  });
  try {
    await program.parseAsync([...argv], { from: "user" });
    return status;
  } catch (error: unknown) {
    // Commander also throws after --help and --version, with exit code 0.
    if (error instanceof CommanderError) status = error.exitCode === 0 ? STATUS.done : STATUS.usage;
    else {
      const { errorAt, placeOf } = await import("./cluster/place.ts");
      status = reportFailure(errorAt(error, placeOf(given, shell)), shell);
    }
    if (status !== STATUS.usage) return status;
    const { suggestVary } = await import("./run/guessed-flags.ts");
    suggestVary(program, argv, shell);
    return status;
  } finally {
    heartbeat.stop();
  }
}

export function buildProgram(
  version: string,
  shell: Shell,
  end: (status: number) => void,
): Command {
  const program = new Command("faultline");
  program
    .description(INTRODUCTION)
    .version(version, "-V, --version", "print the version")
    .helpOption("-h, --help", "print this help")
    .helpCommand(false)
    .addHelpText("after", EXIT_HELP)
    .showHelpAfterError("(faultline --help lists commands; faultline <command> --help its options)")
    .configureOutput({
      writeOut: shell.out,
      writeErr: shell.err,
      outputError: (text, write) =>
        write(wrapMessage(escapeLines(withoutOptionValue(text)), shell.errScreen)),
      getOutHelpWidth: () => shell.outScreen.width,
      getErrHelpWidth: () => shell.errScreen.width,
    })
    .exitOverride();
  // Subcommands inherit the settings above only if they are made with `program.command`.
  addRunCommands(program, shell, end);
  addWorker(program, shell, end);
  addMerge(program, shell, end);
  addLimits(program, shell, end);
  addCompare(program, shell, end);
  addStartCommands(program, shell, end);
  addCheckCommands(program, shell, end);
  addViewCommands(program, shell, end);
  addPlanCommands(program, shell, end);
  addClusterCommands(program, shell, end);
  addSuite(program, shell, end);
  addCompletion(program, shell);
  addSystemOptions(program, shell.cwd);
  // After the hook that adds the flags of `fault`.
  program.hook("preSubcommand", (_program, command) => {
    refuseSecondValues(command);
    watchNumbers(command, (note) => shell.err(wrapMessage(note, shell.errScreen)));
  });
  groupCommands(program);
  return program;
}

/** The value of a mistyped option may be a password. */
function withoutOptionValue(message: string): string {
  return message.replace(/^(error: unknown option '--?[^=]*)=[\s\S]*'/, "$1'");
}

function addCompletion(program: Command, shell: Shell): void {
  program
    .command("completion")
    .description("Print a shell completion script.")
    .addArgument(new Argument("<shell>", "target shell").choices(["bash", "zsh"] as const))
    .addHelpText("after", '\nExample, in ~/.bashrc:\n  eval "$(faultline completion bash)"')
    .action(async (name) => {
      const { completionFor } = await import("./start/completion.ts");
      const { scenarioNames } = await import("../plan/catalogue.ts");
      const { describeFaults } = await import("../faults/registry.ts");
      await addFaultFlags(program);
      const faults = ["list", ...describeFaults().map(({ fault }) => fault)];
      const words = { run: scenarioNames(), fault: faults, completion: ["bash", "zsh"] };
      shell.out(completionFor(name, program, words));
    });
}
