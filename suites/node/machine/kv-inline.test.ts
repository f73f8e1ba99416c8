/**
 * Tests the kv guest, the Redis-compatible store in the VM: its inline commands, its defence
 * against HTTP requests, and volumes written by version 0.1.0. A `rig` runs the guest without a
 * host, and `rig.ask` sends bytes on a client session and returns the reply.
 */
import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import t from "tap";
import { command, startRig } from "./rig.ts";

await t.test("quotes and escapes are decoded once, also in a transaction", (t) => {
  const rig = startRig();
  rig.open(1);
  const values = {
    '"a b"': "a b",
    '""': "",
    'a"b c"': "ab c",
    [String.raw`"\x41\xZ\n\"\\"`]: 'AxZ\n"\\',
    [String.raw`'it\'s "\n"'`]: String.raw`it's "\n"`,
  };
  for (const [typed, value] of Object.entries(values)) {
    const reply = `+OK\r\n$${value.length}\r\n${value}\r\n`;
    const commands = `"SET" q ${typed}\r\n${command("GET", "q")}`;
    t.equal(rig.ask(1, commands), reply);
    t.equal(
      rig.ask(1, `MULTI\r\n${commands}EXEC\r\n`),
      `+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n${reply}`,
    );
  }
  t.equal(rig.ask(1, command("ECHO", '"v"')), '$3\r\n"v"\r\n');
  t.end();
});

await t.test("HTTP and unbalanced quotes close the connection before anything else runs", (t) => {
  const unbalanced = "-ERR Protocol error: unbalanced quotes in request\r\n";
  const replies = {
    "POST / HTTP/1.1\r\n": "",
    "GET / HTTP/1.1\r\nhost: x\r\n": "-ERR wrong number of arguments for 'get' command\r\n",
    [command("post")]: "",
    'SET q "v\r\n': unbalanced,
    'SET q "v"w\r\n': unbalanced,
    'SET q "v\\\n': unbalanced,
  };
  for (const [request, reply] of Object.entries(replies)) {
    const rig = startRig();
    rig.open(1);
    rig.open(2);
    rig.ask(1, "SET q Host:\r\n");
    t.equal(rig.ask(2, `${request}\r\nFLUSHALL\r\n`), reply);
    t.match(rig.outputs.at(-1), { session: 2, what: "fin" });
    t.equal(rig.ask(2, "FLUSHALL\r\n"), "");
    t.equal(rig.ask(1, "GET q\r\n"), "$5\r\nHost:\r\n");
  }
  t.end();
});

await t.test("a volume written by version 0.1.0 boots with its data", (t) => {
  const volume = new Uint8Array(
    gunzipSync(readFileSync("suites/node/machine/fixtures/volume-0.1.0.gz")),
  );
  const blocks = Array.from({ length: volume.length / 4_096 }, (_, lba) => {
    return { volume: 0, lba, data: volume.slice(lba * 4_096, (lba + 1) * 4_096) };
  });
  const rig = startRig({}, blocks);
  rig.open(1);
  t.equal(rig.ask(1, "GET q\r\n"), '$3\r\n"v"\r\n', "stored quotes are data");
  t.equal(rig.ask(1, "LLEN l\r\nINCR n\r\nTTL t\r\n"), ":2\r\n:3\r\n:1000\r\n");
  t.end();
});
