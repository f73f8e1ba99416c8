/** The data volumes that earlier releases wrote still open. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { unpackData, unpackInto } from "../../compat/fixtures.ts";
import { faultline, waitFor } from "../../support/command.ts";
import { isolatedCounter, writeCounter } from "../../support/counter-guest.ts";
import { askGuest, freePort } from "../../support/guest.ts";
import { needsMount } from "../../support/native.ts";
import { needs, userProject } from "../../support/servers.ts";
import { firstOrAll, sampled } from "../../support/size.ts";
import { needsImage } from "../../support/vm-image.ts";

const needsRedis = needs("redis-sentinel");

const needsGuest = needsMount().skip === false ? needsRedis : needsMount();

const REDIS_VOLUMES = [
  ...firstOrAll(["f1906709", "86958241", "cffc5150"]).map(
    (release) => [release, "volume", ""] as const,
  ),
  ["a8640db0", "pool-volume", " --level 1"],
  ["a8640db0", "dr-volume", " --dr 20ms"],
] as const;

for (const [release, volume, flags] of sampled(REDIS_VOLUMES, 1)) {
  await t.test(`the Redis ${volume} of ${release} opens with its data`, needsGuest, async (t) => {
    const cwd = userProject(t);
    unpackData(join(cwd, "data"), `${release}/${volume}`);
    const server = { address: "127.0.0.1", port: await freePort() };
    const up = faultline(`up --guest redis --data data --port ${server.port}${flags}`, cwd);
    const hasData = async (where: string): Promise<void> => {
      t.equal(await askGuest(server, "GET", "release"), release, where);
      t.equal(await askGuest(server, "LINDEX", "orders", "1"), "milk", where);
    };
    try {
      await up.prints(/is up/);
      await hasData("at the start");
      if (volume !== "dr-volume") return;
      t.has(await faultline("dr failover", cwd).ended, { exitCode: 0 });
      await waitFor(() => askGuest(server, "PING").catch(() => null));
      await hasData("at the recovery site");
    } finally {
      await up.stop();
    }
  });
}

// The release copied one hit from the `data` folder, and a client wrote another.
await t.test("the `data` volume of 229772ca opens with its files", needsMount(), async (t) => {
  const cwd = userProject(t);
  writeCounter(cwd);
  writeFileSync(join(cwd, "guest.mjs"), isolatedCounter());
  writeFileSync(join(cwd, "data/hits.log"), "local");
  unpackData(join(cwd, "disks"), "229772ca/data-volume");
  const port = await freePort();
  const up = faultline(`up --guest ./guest.mjs --data disks --port ${port}`, cwd);
  try {
    await up.prints(/is up/);
    for (const [hit, status] of Object.entries({ copied: 200, written: 200, local: 404 }))
      t.equal((await fetch(`http://127.0.0.1:${port}/hits/${hit}`)).status, status, hit);
  } finally {
    await up.stop();
  }
});

// The image is a boot sector that counts its boots on its disk and prints the count. It serves no
// client. The release booted it once, so a new copy of the image would print "boot 1".
const IMAGE_VOLUMES = [
  ["86958241/image-volume", 2],
  ["a8640db0/level3-volume", 3],
] as const;
const needsQemu = { ...needsGuest, skip: needsGuest.skip || needsImage().skip };
for (const [volume, level] of sampled(IMAGE_VOLUMES, 1)) {
  await t.test(
    `the Level ${level} volume of a VM image boots with its data`,
    needsQemu,
    async (t) => {
      const cwd = userProject(t);
      unpackInto(cwd, "86958241/image");
      unpackData(join(cwd, "data"), volume);
      const options = "--option client=redis://vm:6379 --option memoryMB=64";
      const up = faultline(`up --guest ./counter.img --level ${level} --data data ${options}`, cwd);
      try {
        const [, folder = ""] = (await up.prints(/goes to .*\/(?=\*\.guest\.log)/)).split(
          "goes to ",
        );
        const logs = ["a", "b"].map((host) => join(folder, `${host}.guest.log`));
        const printed = () => logs.filter(existsSync).map((log) => readFileSync(log, "utf8"));
        // The firmware prints the end of "Booting from Hard Disk..." on a timer, even inside the count.
        const count = () =>
          /boot \d/.exec(
            printed()
              .join()
              .replaceAll(/[.\r\n]/g, ""),
          )?.[0];
        t.equal(await waitFor(count, () => `the count in ${JSON.stringify(printed())}`), "boot 2");
      } finally {
        await up.stop();
      }
    },
  );
}
