/**
 * A stack fails over on an ordinary Debian machine, for a user who is not root. The machine has an
 * AppArmor profile for the members' program, as GitHub's runners have one for MySQL.
 */
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { runImage } from "../../../harness/bed/compose/image-tag.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import {
  copyDocker,
  newJob,
  runInMachine,
  skipWithoutMachine,
} from "../../support/debian-machine.ts";
import { skipWithoutDocker } from "../../support/docker.ts";
import { checksOf, inProject } from "../../support/stacks.ts";

const TIMEOUT_MS = 3_000_000;
const options = { skip: skipWithoutDocker || skipWithoutMachine, timeout: TIMEOUT_MS };
t.setTimeout(TIMEOUT_MS);

const RUN =
  "run ./crash.yaml --guest ./compose.yml --workload ./requests.http --rate 2 --client-timeout 10s";
const PROFILE = `profile busybox /{usr/,}bin/busybox flags=(attach_disconnected) {
  capability, file, network, signal,
  deny /www/** w,
}
`;
const SCRIPT = `
cp profile /etc/apparmor.d/usr.bin.busybox
apparmor_parser --replace /etc/apparmor.d/usr.bin.busybox
chmod 755 /job
chown -R tester notes
cd notes
as_user() { runuser -u tester -- "$@"; }
echo "machine: $(cat /proc/1/comm) $(stat -fc %T /sys/fs/cgroup) $(as_user id -un)"
write() {
  as_user docker run --rm --network none --tmpfs /www "$@" node:24-slim env /bin/busybox touch /www/a
}
write && echo 'container: wrote'
write --security-opt apparmor=unconfined || echo 'unconfined container: denied'
status=0
as_user faultline ${RUN} || status=$?
echo "exit status: $status"
echo "verdict: $(tr -d '\\n' <.faultline/runs/latest/verdict.json)"
echo "left: $(docker ps --all --quiet | wc -l) containers"
`;

await t.test("a stack passes a failover under AppArmor", options, async (t) => {
  const job = newJob(t);
  const notes = join(job, "notes");
  cpSync("suites/long/machine/notes", notes, { recursive: true });
  // This run also builds the image, which would be slow under emulation.
  const native = await inProject(notes, `${RUN} --out ${t.testdir()}`);
  if (!t.equal(native.status, 0, "it passes here", { out: native.out, err: native.err })) return;
  await copyDocker(job, [`${runImage()}-mounts`, "node:24-slim"]);
  writeFileSync(join(job, "profile"), PROFILE);

  const output = await runInMachine(job, SCRIPT, TIMEOUT_MS - 300_000);
  t.comment(output.replace(/^verdict: .*/m, ""));
  t.match(output, /^machine: systemd cgroup2fs tester$/m);
  t.match(output, /^container: wrote$/m, "Docker's own profile spares a container");
  t.match(output, /^unconfined container: denied$/m, "the machine's profile attaches otherwise");
  t.match(output, /^exit status: 0$/m);
  const verdict = JSON.parse(/^verdict: (.*)/m.exec(output)?.[1] ?? "{}") as VerdictDocument;
  t.match(checksOf(verdict), { durability: /^pass/, recovery: /^pass/ });
  t.match(verdict.recovery, [{ fault: "kill-host", measuredMs: Number }], "a failover took place");
  t.match(output, /^left: 0 containers$/m);
});
