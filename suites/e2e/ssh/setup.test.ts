/** Each mistake in the set-up of `--ssh` gets one message that names the site, within 30 s. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { waitFor } from "../../support/command.ts";
import { Sites, SSH, skipWithoutSites } from "../../support/sites.ts";

t.setTimeout(300_000);
await t.test(
  "the set-up of three sites",
  { skip: skipWithoutSites, timeout: 300_000 },
  async (t) => {
    const sites = await Sites.start();
    t.teardown(() => sites.stop());
    const slow = { timeout: 90_000 };

    const isRefused = async (t: Test, ssh: string, message: RegExp): Promise<void> => {
      const began = performance.now();
      const { exitCode, stderr } = await sites.start(
        "faultline",
        "run",
        "splitsite/*",
        "--ssh",
        ssh,
      ).ended;
      t.equal(exitCode, 3);
      t.match(stderr, /^error \[SITE_FAILED\]: .*\nhint: .*$/);
      t.match(stderr, message);
      t.ok(performance.now() - began < 30_000);
      await waitFor(() => sites.leftAt("ams1").length + sites.leftAt("par1").length === 0);
    };

    /** Adds to `--ssh` a Node at site b that reports other values. */
    const withNode = (name: string, code: string): string => {
      writeFileSync(join(sites.homeOf("ams1"), `${name}.cjs`), code);
      const script = `#!/bin/sh\necho a login banner\nexec node -r ./${name}.cjs "$@"\n`;
      writeFileSync(join(sites.homeOf("ams1"), name), script, { mode: 0o755 });
      return `${SSH},b.node=./${name}`;
    };

    await t.test(
      "control: doctor finds it ready, and runs no text of the user's",
      slow,
      async (t) => {
        const folder = "$(touch pwned); 'x'";
        await sites.output("mkdir", "-m", "777", join(sites.homeOf("ams1"), folder));
        const ssh = `${withNode("same", "")},b.dir=${folder}`;
        const output = await sites.output("faultline", "doctor", "--ssh", ssh);
        t.match(output, /ok +site b +ops@ams1, port 7443 open/);
        t.match(output, /ok +flush at third/);
        t.ok(Number(/a to third +round trip p50 ([\d.]+) ms/.exec(output)?.[1]) >= 20, output);
        t.notOk(existsSync(join(sites.homeOf("ams1"), "pwned")));
      },
    );

    await t.test("a wrong host", slow, (t) =>
      isRefused(
        t,
        "b=ops@10.99.0.1,third=ops@par1",
        /site b \(ops@10.99.0.1\): cannot log in: .*unreachable/,
      ),
    );
    await t.test("a refused login", slow, (t) =>
      isRefused(t, "b=ops@ams1,third=eve@par1", /site third \(eve@par1\): .*Permission denied/),
    );
    await t.test("an unknown host key, even if the user's settings accept it", slow, async (t) => {
      const path = join(sites.folder, "ssh_config");
      const settings = readFileSync(path, "utf8");
      t.teardown(() => writeFileSync(path, settings));
      writeFileSync(path, `Host ams1\nHostKeyAlias other\nStrictHostKeyChecking no\n${settings}`);
      await isRefused(t, SSH, /site b .*Host key verification failed/);
    });
    await t.test("a closed port", slow, (t) =>
      isRefused(t, `${SSH},b.port=7444`, /site b .*site a cannot reach port 7444 of 10.88.0.2/),
    );
    await t.test("an old Node", slow, (t) => {
      const ssh = withNode(
        "old",
        'Object.defineProperty(process.versions, "node", { value: "18.19.0" })',
      );
      return isRefused(t, ssh, /site b .*Node 18.19.0 is too old/);
    });
    await t.test("another CPU type", slow, (t) => {
      const ssh = withNode("other", 'Object.defineProperty(process, "arch", { value: "s390x" })');
      return isRefused(t, ssh, /site b .*its CPU type is s390x/);
    });
    await t.test("a full disk", slow, (t) =>
      isRefused(t, `${SSH},b.dir=/small`, /site b .*its disk is too full: 1 MB/),
    );
  },
);
