/** A write of several requests, here one that creates a record and one that uploads its file. */
import { join } from "node:path";
import t, { type Test } from "tap";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import { Inputs } from "../../../../harness/workload/requests/syntax/inputs.ts";
import { proved, type Reply, Shop } from "./shop.ts";

t.setTimeout(300_000);
const PHOTO = Buffer.from([0x89, 0x50, 0, 0xff, 0x0d, 0x0a, 0x7b, 0x7b, 0x61, 0x7d, 0x7d, 0xc3]);
const KEY = "{{write-create.response.body.$.key}}";

type Step = "create" | "store" | "index" | "reply";

class Album extends Shop {
  readonly records: { name: string; bytes?: Buffer; isIndexed?: boolean }[] = [];
  /** The next write drops its connection before this step. */
  cutBefore: Step | undefined;

  override handle: Shop["handle"] = ({ line, body, bytes }): Reply => {
    const [method, what, key = ""] = line.split(/ ?\//);
    const record = this.records[Number(key)] ?? this.records.find(({ name }) => name === key);
    if (method === "POST") {
      this.records.push({ name: body });
      return this.#isCut("create") ? null : [201, { key: this.records.length - 1 }];
    }
    if (record === undefined) return [404];
    if (method === "PUT") {
      if (this.#isCut("store")) return null;
      record.bytes = bytes;
      if (this.#isCut("index")) return null;
      record.isIndexed = true;
      return this.#isCut("reply") ? null : [204];
    }
    if (what === "files") return record.bytes ? [200, record.bytes] : [404];
    return what === "records" || record.isIndexed ? [200, record.name] : [404];
  };

  #isCut(step: Step): boolean {
    if (this.cutBefore !== step) return false;
    this.cutBefore = undefined;
    return true;
  }
}

function albumFile(t: Test, directive = ""): string {
  const photo = join(t.testdir({ "photo.png": PHOTO }), "photo.png");
  return [
    "### write-create\nPOST http://cluster/records\n\n{{id}}",
    `### write-upload\n${directive}\nPUT http://cluster/files/${KEY}\n\n< ${photo}`,
    "### read\nGET http://cluster/records/{{id}}",
    `### read-file\n# @expect body == < ${photo}\nGET http://cluster/files/${KEY}`,
    "### read-index\nGET http://cluster/index/{{id}}",
  ].join("\n");
}

await t.test("a cut between two requests fails no check; one inside the last does", async (t) => {
  const album = new Album();
  const control = await proved(t, album, albumFile(t));
  for (const step of ["create", "store", "reply"] as const) {
    album.cutBefore = step;
    t.match(await control.write(2), [{ kind: "info" }, { kind: "ok" }]);
  }
  t.same(album.records.at(-1)?.bytes, PHOTO);
  t.match(await control.judge(), {
    durability: /^pass: 3 of 3 .*"read", "read-file", "read-index"$/,
    atomicity: /^pass: 3 .*: 1 whole, 0 absent, 2 cut between two requests$/,
  });

  const load = await control.nextRun();
  album.cutBefore = "index";
  await load.write(2);
  t.match(await load.judge(), { atomicity: /^fail: .*"read-file" but not in "read-index"$/ });
});

await t.test("a retry continues at the request that failed", async (t) => {
  const album = new Album();
  const load = await proved(t, album, albumFile(t, "# @retry"));
  const before = album.seen.length;
  album.cutBefore = "index";
  await load.write(1);
  t.match(await load.judge(), { durability: /^pass: 1 of 1/ });
  const methods = album.seen.slice(before, before + 3).map(({ line }) => line.split(" ")[0]);
  t.same(methods, ["POST", "PUT", "PUT"]);
});

await t.test("a file with other bytes is lost, and a reused address proves nothing", async (t) => {
  const album = new Album();
  const text = albumFile(t);
  const load = await proved(t, album, text);
  await load.write(2);
  Object.assign(album.records.at(-1) ?? {}, { bytes: Buffer.alloc(PHOTO.length) });
  t.match(await load.judge(), { lost: 1, durability: /breaks @expect body == .* in "read-file"$/ });

  const other = new Album();
  const onlyFile = text.replaceAll(/### read(-index)?\n.*/g, "");
  const reused = await proved(t, other, onlyFile);
  await reused.write(1);
  other.records.pop();
  await reused.write(1);
  t.match(await reused.judge(), { durability: /^unknown: 1 of 2 .*got the same address/ });
});

await t.test("a binary file reaches a container unchanged", async (t) => {
  const { inputs } = parseRequestFile(albumFile(t), "/a.http", {});
  const sent = new Inputs({}, JSON.parse(JSON.stringify(inputs)) as typeof inputs);
  t.same(sent.content(join(t.testdirName, "photo.png")), PHOTO);
});

await t.test("a first step that is sent only once gets a note", async (t) => {
  const notesOf = (name: string, path: string) => {
    const first = `### ${name}\nPOST http://a/${path}\n`;
    const write = `### write\nPUT http://a/{{${name}.response.body.$.key}}\n\n{{id}}`;
    return parseRequestFile(first + write, "/a.http", {}).notes;
  };
  t.match(notesOf("create", "uploads"), [/^a\.http:2: create is sent only once, as setup/]);
  t.same([notesOf("setup-bucket", "buckets"), notesOf("enter", "login")], [[], []]);
});

await t.test("what cannot work is refused with its line", async (t) => {
  const folder = t.testdir({
    "photo.png": PHOTO,
    "latin.txt": Buffer.from("caf\xe9 {{id}}", "latin1"),
    "new.txt": "{{$guid}}",
  });
  const write = "### write\nPUT http://a/{{id}}\n";
  const same = (file: string) => `# @expect body == < ./${file}\n`;
  for (const [text, message] of [
    ["### write-a\nhttp://a/{{write-b.response.body.*}}\n### write-b\nhttp://a", /2: .*not sent/],
    [`${write}\n< ./latin.txt`, /4: only files of UTF-8 text/],
    [`${write}\n<@ ./photo.png`, /4: only files of UTF-8 text/],
    [`${same("photo.png")}PUT http://a/{{id}}`, /1: only a read can/],
    [`${write}### read\n${same("photo.png")}http://a/`, /5: a read of a file must use/],
    [`${write}### read\n${same("new.txt")}http://a/{{id}}`, /4: the file has a variable/],
    [`${write}### read\n${same("none.png")}http://a/{{id}}`, /4: cannot read/],
  ] as const)
    t.throws(() => parseRequestFile(text, join(folder, "a.http"), {}), { message }, text);
});
