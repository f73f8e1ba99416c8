/** Each mistake in the set-up of `--ssh` gets one message that names the site, within 30 s. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { builtFile } from "../../../harness/support/package-paths.ts";
import { waitFor } from "../../support/command.ts";
import { ADDRESSES, Sites, SSH, skipWithoutSites } from "../../support/sites.ts";
import { IS_FULL_SIZE } from "../../support/size.ts";

const ON_NFS = `const fs = require("fs");
  const { statfsSync } = fs;
  fs.statfsSync = (path) => ({ ...statfsSync(path), type: 0x6969 });`;
const ONE_LOOKUP = `const dns = require("dns");
  const { lookup } = dns;
  let count = 0;
  dns.lookup = (name, ...rest) => {
    if (name !== "once.test") return lookup(name, ...rest);
    if (++count > 1) throw new Error("a second lookup");
    return lookup("${ADDRESSES.par1}", ...rest);
  };`;

const slow = { timeout: 90_000 };

/** Adds to `--ssh` a Node at site b that reports other values. */
function withNode(sites: Sites, name: string, code: string): string {
  writeFileSync(join(sites.homeOf("ams1"), `${name}.cjs`), code);
  const script = `#!/bin/sh\necho a login banner\nexec node -r ./${name}.cjs "$@"\n`;
  writeFileSync(join(sites.homeOf("ams1"), name), script, { mode: 0o755 });
  return `${SSH},b.node=~/${name}`;
}

async function testFindings(t: Test, sites: Sites): Promise<void> {
  const doctorWith = (proxy: string, ssh: string) =>
    sites.start(
      "env",
      `FAULTLINE_TOXIPROXY=${proxy}`,
      "faultline",
      "doctor",
      "--json",
      "--ssh",
      ssh,
    ).ended;

  await t.test("a proxy that runs only at site a", slow, async (t) => {
    const script = join(sites.cwd, "shim");
    const words = `"${process.execPath}" "${builtFile("bin/proxy.js")}"`;
    writeFileSync(script, `#!/bin/sh\nexec ${words} "$@"\n`, { mode: 0o755 });
    const stdout = /site b .*proxy does not work.*\n.*FAULTLINE_TOXIPROXY=embedded/;
    t.match(await doctorWith(script, SSH), { exitCode: 3, stdout });
    await waitFor(() => sites.leftAt("ams1").length === 0);
  });
  await t.test("a home on NFS gets a caution", slow, async (t) => {
    const ended = await doctorWith("embedded", withNode(sites, "nfs", ON_NFS));
    t.match(ended, { exitCode: 0, stdout: /folder at site b is on NFS.*b\.dir=/ });
  });
  await t.test("a site's name is looked up only once", slow, async (t) => {
    const ssh = `${withNode(sites, "dns", ONE_LOOKUP)},third.address=once.test`;
    const hosts = join(sites.cwd, "hosts");
    writeFileSync(hosts, `${ADDRESSES.par1} once.test\n`);
    const line = 'mount --bind "$0" /etc/hosts && exec faultline doctor --ssh "$1"';
    t.match(
      await sites.output("unshare", "--mount", "sh", "-c", line, hosts, ssh),
      /ok +b to third/,
    );
  });
}

t.setTimeout(300_000);
await t.test(
  "the set-up of three sites",
  { skip: skipWithoutSites, timeout: 300_000 },
  async (t) => {
    const sites = await Sites.start();
    t.teardown(() => sites.stop());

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
      t.match(stderr, /^(.* still running\n)*error \[SITE_FAILED\]: .*\nhint: .*$/);
      t.match(stderr, message);
      t.ok(performance.now() - began < 30_000);
      await waitFor(() => sites.leftAt("ams1").length + sites.leftAt("par1").length === 0);
    };

    await t.test(
      "control: doctor finds it ready, and runs no text of the user's",
      slow,
      async (t) => {
        const folder = "$(touch pwned); 'x'";
        await sites.output("mkdir", "-m", "777", join(sites.homeOf("ams1"), folder));
        const ssh = `${withNode(sites, "same", "")},b.dir=${folder}`;
        const output = await sites.output("faultline", "doctor", "--ssh", ssh);
        t.match(output, /ok +site b +ops@ams1, port 7443 open/);
        t.match(output, /ok +flush at third/);
        t.match(output, /ok +proxy +toxiproxy \S+ starts at sites a and b/);
        t.ok(Number(/a to third +round trip p50 ([\d.]+) ms/.exec(output)?.[1]) >= 20, output);
        t.notOk(existsSync(join(sites.homeOf("ams1"), "pwned")));
      },
    );

    await t.test("an unknown host key, even if the user's settings accept it", slow, async (t) => {
      const path = join(sites.folder, "ssh_config");
      const settings = readFileSync(path, "utf8");
      t.teardown(() => writeFileSync(path, settings));
      writeFileSync(path, `Host ams1\nHostKeyAlias other\nStrictHostKeyChecking no\n${settings}`);
      await isRefused(t, SSH, /site b .*Host key verification failed.*\n.*Faultline turns it on/);
    });

    if (!IS_FULL_SIZE) return;
    await testFindings(t, sites);
    await t.test("a Node that the login does not find", slow, (t) =>
      isRefused(t, `${SSH},b.node=none`, /site b .*cannot run Node.*\n.*may skip nvm/),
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
    await t.test("a closed port", slow, (t) =>
      isRefused(t, `${SSH},b.port=7444`, /site b .*site a cannot reach port 7444 of 10.88.0.2/),
    );
    await t.test("an old Node", slow, (t) => {
      const ssh = withNode(
        sites,
        "old",
        'Object.defineProperty(process.versions, "node", { value: "18.19.0" })',
      );
      return isRefused(t, ssh, /site b .*Node 18.19.0 is too old/);
    });
    await t.test("another CPU type", slow, (t) => {
      const ssh = withNode(
        sites,
        "other",
        'Object.defineProperty(process, "arch", { value: "s390x" })',
      );
      return isRefused(t, ssh, /site b .*its CPU type is s390x/);
    });
    await t.test("a full disk", slow, (t) =>
      isRefused(t, `${SSH},b.dir=/small`, /site b .*its disk is too full: 1 MB/),
    );
  },
);
