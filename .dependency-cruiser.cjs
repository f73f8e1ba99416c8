/**
 * Imports flow one way. `only` says what a folder may import of ours; type-only imports count.
 * @type {import("dependency-cruiser").IConfiguration}
 */
const only = (name, from, allowed, fromNot) => ({
  name,
  severity: "error",
  from: fromNot === undefined ? { path: from } : { path: from, pathNot: fromNot },
  to: { path: "^(node|harness|chaos|suites|reports)/", pathNot: allowed },
});

/** Modules of Node and of npm, type-only packages among them. */
const OUTSIDE = ["core", "npm", "npm-dev", "npm-optional", "npm-peer", "npm-no-pkg", "npm-unknown"];

module.exports = {
  forbidden: [
    only("core-is-the-bottom", "^node/core/", "^node/core/"),
    only("ports-name-core-types", "^node/ports/", "^node/(core|ports)/"),
    only("wire-carries-core-types", "^node/wire/", "^node/(core|wire)/"),
    only("machine-knows-no-io", "^node/machine/", "^node/(core|ports|machine)/"),
    only("node-knows-no-harness", "^node/", "^node/"),
    only(
      "beds-drive-hosts",
      "^harness/",
      "^(harness/|node/(core|ports|machine|wire|block|checkpoint|native|route)/)",
    ),
    only("block-stands-alone", "^node/block/", "^node/block/"),
    only(
      "chaos-sits-on-the-rig",
      "^chaos/",
      "^(chaos/|reports/|harness/|node/core/)",
      "^chaos/cli/",
    ),
    only(
      "reports-read-records",
      "^reports/",
      "^(reports/|harness/(record/|check/|support/(errors|command-line|input/(escape|duration))))",
    ),
    only("cli-is-the-root", "^chaos/cli/", "^(node|harness|chaos|reports)/"),
    {
      name: "beds-know-no-system",
      severity: "error",
      from: { path: "^harness/(bed|rig)/" },
      to: { path: "^harness/(systems|vm|guests|servers)/" },
    },
    only("vms-know-no-system", "^harness/vm/", "^(node/|harness/(?!systems/))"),
    only("guests-know-no-vm", "^harness/guests/", "^(node/|harness/(?!(systems|vm)/))"),
    only("servers-know-no-guest", "^harness/servers/", "^(node/|harness/(?!(systems|vm|guests)/))"),
    {
      name: "uses-know-no-other-use",
      severity: "error",
      from: { path: "^chaos/uses/([^/]+)/" },
      to: { path: "^chaos/uses/", pathNot: "^chaos/uses/$1/" },
    },
    {
      name: "the-judge-reads-only-the-record",
      comment: "Store the fact in the record (chaos/run/judge-run.ts), or pass the checker in.",
      severity: "error",
      from: { path: "^(chaos/run/verdict|harness/check)/" },
      to: { path: "^harness/(systems|vm|guests|servers|workload|bed|docker)/" },
    },
    {
      name: "shared-code-knows-no-system",
      comment: "Ask the system's definition or its rig. Only the public index exports a system.",
      severity: "error",
      from: { path: "^(chaos|reports)/", pathNot: "^chaos/index\\.ts$" },
      to: { path: "^harness/systems/(pair|pool|stack)/" },
    },
    {
      name: "systems-know-no-other-system",
      comment: "What the pair and the pool share is in harness/vm.",
      severity: "error",
      from: { path: "^harness/systems/(pair|pool|stack)/" },
      to: { path: "^harness/systems/(pair|pool|stack)/", pathNot: "^harness/systems/$1/" },
    },
    {
      name: "audit-is-a-second-reader",
      comment: "A checker that shares code with the hosts shares their mistakes, however far away.",
      severity: "error",
      from: { path: "^harness/check/" },
      to: { path: "^node/", reachable: true },
    },
    {
      name: "nobody-imports-the-roots",
      severity: "error",
      from: { pathNot: "^(suites|chaos/cli)/" },
      to: { path: "^(suites|chaos/cli)/" },
    },
    {
      name: "core-is-pure",
      severity: "error",
      from: { path: "^node/core/" },
      to: { dependencyTypes: OUTSIDE },
    },
    {
      name: "ports-are-interfaces",
      severity: "error",
      comment: "A schema does no I/O. The process file's types are inferred from one.",
      from: { path: "^node/ports/" },
      to: { dependencyTypes: OUTSIDE, pathNot: "node_modules/valibot/" },
    },
    {
      name: "bytes-need-no-io",
      comment: "Checksums and hashes are pure; nothing else of Node's is.",
      severity: "error",
      from: { path: "^node/(wire|machine)/" },
      to: { dependencyTypes: OUTSIDE, pathNot: "^(node:)?(zlib|crypto)$" },
    },
    {
      name: "shared-drivers-need-no-io",
      comment: "The simulator runs them in virtual time.",
      severity: "error",
      from: { path: "^node/(checkpoint/|native/(native-client|pool-vm|site-))" },
      to: {
        path: "^(node/(io|qemu)/|node/native/native-machine|(node:)?(fs|net|child_process|timers))",
      },
    },
    {
      name: "no-cycles",
      severity: "error",
      from: {},
      to: { circular: true },
    },
    {
      name: "no-folder-cycles",
      severity: "error",
      scope: "folder",
      from: { path: "^(node|harness|chaos|reports)(/|$)" },
      to: { circular: true },
    },
    {
      name: "every-import-resolves",
      severity: "error",
      from: {},
      to: { couldNotResolve: true },
    },
  ],
  options: {
    tsPreCompilationDeps: true,
    tsConfig: { fileName: "tsconfig.json" },
    enhancedResolveOptions: {
      extensions: [".ts", ".js"],
      exportsFields: ["exports"],
      conditionNames: ["import", "node", "default", "types"],
    },
    // Node 20 lacks this module. The one file that imports it runs in an image with Node 24.
    builtInModules: { add: ["node:sqlite"] },
    doNotFollow: { path: "node_modules" },
    exclude: { path: "^(node/guests|chaos/cli/start/init/templates|dist)/" },
  },
};
