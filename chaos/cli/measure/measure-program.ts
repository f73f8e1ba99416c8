/** Options and help of `faultline limits` and `compare`. */

import { type Command, Option } from "@commander-js/extra-typings";
import { usesRealSites } from "../../../harness/record/beds.ts";
import { BEDS } from "../../plan/choices.ts";
import { addText } from "../shared/repeated-flags.ts";
import {
  addOption,
  GUEST,
  OPTION,
  SITE,
  SITE_FLAGS,
  SSH,
  SYSTEM,
} from "../shared/setting-options.ts";
import type { End, Shell } from "../shared/shell.ts";
import {
  JSON_ONLY,
  OUT_FOLDER,
  parseDuration,
  parseSeed,
  parseTimeLimit,
  parseTimes,
} from "../shared/values.ts";

const LIMITS_HELP = `
Objectives:
  "write p99 < 15ms"   "throughput > 2000/s"    (32 clients)
  "read p50 < 2ms"     "throughput@1 > 150/s"   "downtime < 500ms"
  "write avg < 5ms"    "throughput@80 > 100MB/s"
  "request p99 < 200ms"   (with --request or --workload)
  "resync < 24h"          (a first copy of --data-size)
  "rpo < 15m"             (a recovery site's worst lag, with --load or --rate)

Examples:
  faultline limits --distance 150mi --base-latency 4ms
  faultline limits --distance 365km --loss 0.1% --failure-timeout 1s \\
    --request "12 writes, 3 reads, 40ms" --objective "request p99 < 200ms"
  faultline limits --ping ping.txt --bandwidth 200Mbit --request "10 writes" \\
    --rate 100 --value-bytes 8KiB --flush fio.txt --data-size 2TB
  faultline limits --rtt 5ms --request "100000 commits" \\
    --objective "request avg < 15m"
  faultline limits --rtt 30ms --bandwidth 100Mbit --load iostat.txt \\
    --objective "rpo < 15m"
  faultline limits --guest ./compose.yml#db --workload ./requests.http \\
    --distance 150mi --objective "request p95 < 300ms"
  faultline limits --ssh b=ops@ams1,third=ops@par1 --request "12 writes"
  faultline limits --distance 0..600mi --objective "write p99 < 15ms"
  faultline limits --distance 0,100,250km --loss 0.1% --bed sim
  faultline limits --system postgres --rtt 0..20ms
  faultline limits --from .faultline/limits/latest --objective "read p50 < 2ms"

Exit status:
  0 answered   1 a safety check failed   2 an answer is undecided or conditional
  3 the harness failed   4 wrong usage   130 interrupted (keeps its points)`;

export function addLimits(program: Command, shell: Shell, end: End): void {
  program
    .command("limits")
    .description("Find how far apart two sites can be and still meet your objectives.")
    .option("--distance <range>", "one, a list or a range: 365km (default: 0..600mi)")
    .option("--rtt <range>", "the same as round trips: 0..20ms")
    .option("--ping <file>", "output of ping, mtr or fping between your sites")
    .option(...SSH)
    .option("--points <n>", "evenly spaced distances, instead of a search")
    .option("--request <text>", 'one request: "12 writes, 3 reads, 40ms"')
    .option("--workload <name|file|url>", "time its operations as the requests")
    .option("--workload-option <name=value>", "an option of that workload; repeatable", addOption)
    .option("--rate <n>", "requests or bytes: 50/s, 3000/min, 45MB/s")
    .option("--load <file>", "disk writes from iostat, sar, perfmon or a CSV")
    .option("--load-device <names>", "the disks of that file that count: sda,sdb")
    .option("--load-unit <unit>", "of a CSV that names none: kB/s, B/5min")
    .option("--load-interval <time>", "between its reports, if they have no times")
    .option("--value-bytes <size>", "size of each write: 8KiB (default: 100)")
    .option(
      "--flush <time|file>",
      "2ms, or fio's output; a= or b= for one site; repeatable (default: 1 to 10 ms)",
      addText,
    )
    .option("--base-latency <time>", "latency without distance: 4ms, or median first: 2ms,4ms")
    .option("--data-size <size>", "data that a resync must copy: 2TB")
    .option("--boot-ms <ms>", "extra boot time of the guest")
    .option(...SITE_FLAGS.routeFactor)
    .option(...SYSTEM)
    .option(...OPTION)
    .option(...SITE)
    .option(...GUEST)
    .option("--level <list>", "protection levels (default: 2,3)")
    .option("--objective <text>", 'repeatable (default: "write p99 < 15ms")', addText)
    .addOption(new Option("--bed <bed>", "default: local, or compose for a service").choices(BEDS))
    .option("--with-dr", "also measure an asynchronous copy at each distance")
    .option("--jitter <time>", 'each way: 1ms, or "1ms, 0.5% up to 80ms"')
    .option("--loss <percent>", "packet loss in each direction: 0.1%")
    .option("--bandwidth <rate>", "of the link, each way: 100Mbit, 10MB/s")
    .option(...SITE_FLAGS.quorumRtt)
    .option(...SITE_FLAGS.failureTimeout)
    .option(...SITE_FLAGS.lease)
    .option(...SITE_FLAGS.assumedRtt)
    .option("--samples <n>", "of each latency per point (default: as needed)")
    .option(
      "--time-limit <time>",
      "end with what is known (default: 3m for one distance)",
      parseTimeLimit,
    )
    .option("--seed <n>", "seed of the simulated link and load (default: 1)", parseSeed)
    .option("--from <folder>", "report on a stored sweep instead of measuring")
    .option("--out <dir>", "results go to <dir>/limits/", OUT_FOLDER)
    .option("--verbose", "print every assumption, warning and table")
    .option(...JSON_ONLY)
    .addHelpText("after", LIMITS_HELP)
    .action(async (options) => {
      const { limitsCommand } = await import("./limits-command.ts");
      end(await limitsCommand(options, shell));
    });
}

const COMPARE_HELP = `
Examples:
  faultline compare level2 level3 etcd postgres --fault kill-host
  faultline compare level1 level2 dr --guest postgres
  faultline compare postgres postgres-async --fault cut-site-power --rtt 40ms

Exit status:
  0 every run passed   1 a check failed, for example on lost writes
  2 a run proves nothing   3 the harness failed   4 wrong usage
  130 interrupted (the runs so far are kept)`;

export function addCompare(program: Command, shell: Shell, end: End): void {
  program
    .command("compare")
    .description("Compare downtime, lost writes and latency of several systems.")
    .argument("<systems...>", "names (see `list`) or adapter files")
    .option("--fault <fault>", "fault to inject", "kill-host")
    .option("--on <target>", "its target", "active")
    .option("--for <time>", "heal it after this time (default: never)", parseDuration)
    .option("--runs <n>", "runs of each system", parseTimes, 5)
    .option("--seed <n>", "seed of the first run", parseSeed, 1)
    .addOption(
      new Option("--bed <bed>", "test bed")
        .choices(BEDS.filter((bed) => !usesRealSites(bed)))
        .default("local" as const),
    )
    .option(...SITE_FLAGS.distance)
    .option(...SITE_FLAGS.rtt)
    .option(...GUEST)
    .option("--workload <name|file|url>", "load of every system (default: the probe)")
    .option("--rate <n>", "its operations a second", parseTimes)
    .option(
      "--option <name=value>",
      "repeatable: etcd.electionMs=500, or an option of the guest",
      addOption,
    )
    .option("--out <dir>", "results go to <dir>/compare/", OUT_FOLDER)
    .option("--json", "print only JSON on stdout", false)
    .addHelpText("after", COMPARE_HELP)
    .action(async (systems, options) => {
      const { compareCommand } = await import("./compare-command.ts");
      end(await compareCommand(systems, options, shell));
    });
}
