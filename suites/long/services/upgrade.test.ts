/** A protected Redis that an earlier release set up and wrote to starts with its data. */
import { join } from "node:path";
import t from "tap";
import { runImage } from "../../../harness/bed/compose/image-tag.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { unpackData, unpacked } from "../../compat/fixtures.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { askGuest } from "../../support/guest.ts";
import { edit, eventually, ProtectedStack, withProtected } from "../../support/protected-stack.ts";

t.setTimeout(2_400_000);

const flat = (text: string): string => text.replaceAll(/\s+/g, " ");
const RESTORE = `put() { install -o node -g node -m 600 "$@"; }; cd /fixture
  put a.disk guest /data/a && put b.disk guest /data/b && put q1.store /data/q1`;

await t.test(
  "init replaces the release's file, and keeps its data",
  { skip, timeout: 600_000 },
  (t) => {
    const folder = t.testdir(unpacked("15d05feb/service"));
    const fixture = join(folder, "volume");
    unpackData(fixture, "15d05feb/service-volume");
    return withProtected(t, folder, async (stack) => {
      const mount = `--volume=${fixture}:/fixture:ro`;
      await stack.compose("run --rm -T --no-deps", mount, "faultline-setup", "sh", "-ec", RESTORE);
      await stack.up();
      const active = await stack.redundant();
      const at = { address: "127.0.0.1", port: await stack.port("switch-a", 6_379) };
      t.equal(await askGuest(at, "GET", "written-by"), "15d05feb");
      await stack.compose(`kill host-${active}`);
      t.equal(
        await eventually(() => askGuest(at, "GET", "written-by")),
        "15d05feb",
        "on both disks",
      );
    });
  },
);

/** Its Redis has a named volume, a bound folder and 40 anonymous volumes, each with a file. */
await t.test(
  "db grows to the whole stack, and its migration is killed halfway",
  { skip, timeout: 600_000 },
  (t) => {
    const folder = t.testdir(unpacked("bbc9cac5/service"));
    const fixture = join(folder, "volume");
    unpackData(fixture, "bbc9cac5/service-volume");
    const other = "{ image: redis:7.2-alpine, volumes: [data:/shared] }";
    edit(folder, "compose.yml", "services:", `services:\n  another: ${other}`);
    const flags = "--guest ./compose.yml --option client=redis://db";
    return withProtected(
      t,
      folder,
      async (stack) => {
        const mount = `--volume=${fixture}:/fixture:ro`;
        await stack.compose(
          "run --rm -T --no-deps",
          mount,
          "faultline-setup",
          "sh",
          "-ec",
          RESTORE,
        );
        // Each move then waits for the standby, which leaves time for the kill.
        stack.env["FAULTLINE_DISTANCE"] = "2000km";
        await stack.compose("up -d controller switch-a switch-b");
        const moves = async (): Promise<number> =>
          (await stack.compose("logs host-a host-b")).split("moved its data").length - 1;
        await eventually(moves);
        await stack.compose("kill host-a host-b");
        const moved = await moves();
        t.ok(moved < 41, `${moved} of 42 volumes had moved`);
        await stack.up();
        const active = await stack.redundant();
        const at = { address: "127.0.0.1", port: await stack.port("switch-a", 6_379) };
        t.equal(await askGuest(at, "GET", "written-by"), "bbc9cac5");
        const script =
          'for path in /archive /more/*; do read -r text <$path/file && [ "$text" = $path ] && printf x; done';
        t.equal(await stack.inMember(active, "db", script), "x".repeat(41));
        t.equal(
          await stack.inMember(active, "another", "echo /shared/app* /data/app*"),
          "/shared/appendonlydir /data/app*",
        );
      },
      flags,
    );
  },
);

// This engine's Redis is another image than the fixtures' was, and `RELEASE` changes the job's
// command. At Level 3 the boot that noticed that outlasts the takeover.
for (const [level, release, name, layer] of [
  [2, "114a130d", "stack", ""],
  [2, "6d5c1ea6", "stack", ""],
  [3, "114a130d", "checkpointed-stack", " with a new writable layer"],
] as const) {
  await t.test(
    `a whole stack's faultline.yml of ${release} runs with this image at Level ${level}, without init`,
    { skip, timeout: 600_000 },
    async (t) => {
      const faultline = t.fixture("symlink", packageRoot());
      const folder = t.testdir({ ...unpacked(`${release}/${name}`), node_modules: { faultline } });
      const fixture = join(folder, "volume");
      unpackData(fixture, `${release}/${name}-volume`);
      const stack = new ProtectedStack(folder);
      Object.assign(stack.env, { FAULTLINE_IMAGE: runImage(), RELEASE: "this" });
      try {
        await stack.compose("build controller");
        const mount = `--volume=${fixture}:/fixture:ro`;
        await stack.compose(
          "run --rm -T --no-deps",
          mount,
          "faultline-setup",
          "sh",
          "-ec",
          RESTORE,
        );
        await stack.up();
        const active = await stack.redundant();
        const at = { address: "127.0.0.1", port: await stack.port("switch-a", 6_379) };
        t.equal(await askGuest(at, "GET", "written-by"), release);
        await stack.compose(`kill host-${active}`);
        t.equal(await eventually(() => askGuest(at, "GET", "written-by")), release);
        const members = `(db healthy${layer}, seed completed${layer}, cache running${layer})`;
        const showsMembers = async (): Promise<boolean> => {
          const status = flat(await stack.faultline("status"));
          if (!status.includes(members)) throw new Error(status);
          return true;
        };
        t.ok(await eventually(showsMembers));
        t.match(await stack.faultline("status"), `vm1 at level ${level}`);
      } finally {
        await stack.compose("down -v -t 0");
      }
    },
  );
}
