/** Mutants of the bridge, on which the peer carries the clients of a host without a network. */
import type { Edit, Mutation } from "./mutation.ts";

const HOST = "node/core/pair/guest/bridge.ts";
const SCRIPTED = {
  why: "Random plans set no limit on downtime or delay while a link is cut",
  suite: "suites/node/core/pair/bridge.test.ts",
};

function scripted(rule: string, name: string, edit: Edit): Mutation {
  return { name, rule, edits: [edit], beyondPlans: SCRIPTED };
}

export const BRIDGE_MUTATIONS: readonly Mutation[] = [
  scripted("BR1", "a host bridges over its first A-link only", {
    file: HOST,
    find: 'path.role !== "alink"',
    replace: 'path.id !== "alink0"',
  }),
  scripted("BR2", "the peer opens a bridge to a switch that it has lost too", {
    file: HOST,
    find: "lan.stableFor < PEER_STABLE_FOR",
    replace: "lan.stableFor < 0",
  }),
  scripted("BR3", "the switch keeps a silent bridge", {
    file: "node/core/switch/silence.ts",
    find: "countedUs)) closeBridge(",
    replace: "0)) closeBridge(",
  }),
  scripted("BR4", "the switch prefers a failing link to a bridge", {
    file: "node/core/switch/follow.ts",
    find: "return bridge ?? ",
    replace: "return ",
  }),
  scripted("BR5", "a host never reopens a silent bridge", {
    file: HOST,
    find: "isOpen && silentFor < REOPEN_AFTER",
    replace: "isOpen",
  }),
  scripted("BR6", "a bridge outlasts the repair", {
    file: HOST,
    find: "lan.stableFor < OWN_STABLE_FOR",
    replace: "true",
  }),
  scripted("BR6", "bridged probes count as the host's own", {
    file: "node/core/vm/lan.ts",
    find: 'if (this.bridges.has(id)) return;\n    if (frame.kind === "beat")',
    replace: 'if (frame.kind === "beat")',
  }),
  scripted("BR7", "the peer carries clients only in a session", {
    file: HOST,
    find: "if (conn === undefined) return;",
    replace: 'if (conn === undefined || host.session.kind !== "open") return;',
  }),
  {
    name: "the switch resets new clients while a bridge opens",
    rule: "RT5",
    edits: [
      {
        file: "node/route/forwarder.ts",
        find: "!this.#isServed(destination)",
        replace: "destination.path === null",
      },
    ],
    beyondPlans: {
      why: "The simulator forwards no sockets",
      suite: "suites/node/route/forwarder.test.ts",
    },
  },
  {
    name: "the guest of a dead host closes its connections",
    rule: "RT6",
    edits: [
      { file: "node/route/forwarder.ts", find: "this.#pingHost(host, done)", replace: "done()" },
    ],
    beyondPlans: {
      why: "The simulator forwards no sockets",
      suite: "suites/node/route/forwarder.test.ts",
    },
  },
  {
    name: "a dead host's reply arrives after the heal",
    rule: "RT7",
    edits: [
      {
        file: "node/route/forwarder.ts",
        find: "    this.#lastLeases.delete(host);\n",
        replace: "",
      },
    ],
    beyondPlans: {
      why: "The simulator forwards no sockets",
      suite: "suites/node/route/forwarder.test.ts",
    },
  },
];
