/** A whole stack as one guest. suites/long/protected has its live cluster. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGallery, edit } from "../../support/protected-stack.ts";
import { fullSizeTest } from "../../support/size.ts";
import {
  allText,
  checksOf,
  inProject,
  latestVerdict,
  leftOf,
  projectIn,
} from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(4 * options.timeout);
const STACK = "--guest ./compose.yml --workload ./requests.http --rate 5";
const flat = (text: string): string => text.replaceAll(/\s+/g, " ");

await t.test("a stack survives the loss of its site", { ...options }, async (t) => {
  const cwd = copyOfGallery(t);
  // Neither is flushed. The key is part of the start, and no read covers the thumbnails.
  const key = `if (fs.existsSync("/files/key") && fs.statSync("/files/key").size === 0) process.exit(1);
    setTimeout(() => fs.writeFileSync("/files/key", "key"), 6000);`;
  edit(cwd, "worker.cjs", "const count", `${key}\nconst count`);
  const thumbnail = 'await fs.writeFile("/uploads/small-" + name, name);';
  edit(cwd, "front.cjs", "return [201", `${thumbnail}\nreturn [201`);
  const { status, out, err } = await inProject(cwd, `run splitsite/site-loss ${STACK} --verbose`);
  t.comment(out);
  t.equal(status, 0, "exit status", { err });
  const verdict = latestVerdict(cwd);
  t.match(
    checksOf(verdict),
    { durability: /^pass/, members: /^pass: all 6 members are up/ },
    "the checks",
  );
  const losses = flat(out).match(
    /(?<=emptied at least \d+ files? written under load to ).*?(?=, such as small-)/g,
  );
  t.same(losses, ["the volume uploads of worker, front"], "the lost files");
  t.equal(flat(out).split("lost or emptied").length, 2, "and none of a database");
  t.match(flat(out), /came from site b/, "the clients' site");
  t.ok(/recovery [\d,.]+ ms \(db [\d,.]+ ms, then front /.test(flat(out)), "the members' stages", {
    recovery: JSON.stringify(verdict.recovery),
  });
  t.notMatch(allText(join(cwd, ".faultline")), /open-sesame|cache-word/);
  t.same(await leftOf(projectIn(err)), []);
});

const UNFLUSHED = [
  ["FLUSH=off", "uploads of worker, front"],
  ["APPENDONLY=no", "/data of cache"],
  ["COMMIT=off", "data of db"],
] as const;

// levels.test.ts has the control of every push.
for (const [setting, volume] of UNFLUSHED) {
  await fullSizeTest(
    `with ${setting} it loses writes, and names the volume`,
    { ...options },
    async (t) => {
      const cwd = copyOfGallery(t);
      writeFileSync(join(cwd, ".env"), setting);
      const { status, out, err } = await inProject(
        cwd,
        `run level2/kill-active ${STACK} --workload-option drainMs=2s`,
      );
      t.comment(out);
      t.equal(status, 1, "exit status", { err });
      t.ok(latestVerdict(cwd).lost.acknowledged > 0, "writes are lost");
      t.same(flat(out).match(/(?<=[Tt]he volume )[^.]*?(?= had no flush| lacked)/g), [volume]);
    },
  );
}
