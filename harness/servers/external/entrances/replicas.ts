/**
 * Finds the stores of a compose file that hold the same data, so that `init` counts one of them. A
 * store that is left out is not checked, so similar names alone are no evidence.
 */
import { commandOf } from "../../../docker/file/kinds.ts";
import { nodesNamed, type StackNode } from "../../../docker/file/stack.ts";

const REPLICATION = /repl|standby|basebackup|wsrep|galera|primary|master/i;
const HOST_VARIABLE = /HOST|ADDRESS|NODES|CONNINFO|(PRIMARY|MASTER|FROM|SOURCE)$/i;
const HOST_ARGUMENT = /(?:\s-h ?|--host[= ]|\bhost=|gcomm:\/\/)["']?([\w.,:-]+)/g;

/** One store for each set of replicas: the primary, where the file shows it. */
export function withoutReplicas(stores: readonly StackNode[]): readonly StackNode[] {
  const rankOf = (node: StackNode): number =>
    2 * Number(isArbiter(node)) + Number(stores.some((other) => follows(node, other)));
  const covered = new Set<StackNode>();
  const cover = (node: StackNode): void => {
    covered.add(node);
    for (const other of stores) if (!covered.has(other) && areReplicas(node, other)) cover(other);
  };
  const chosen: StackNode[] = [];
  for (const node of stores.toSorted((one, other) => rankOf(one) - rankOf(other))) {
    if (covered.has(node)) continue;
    chosen.push(node);
    cover(node);
  }
  return stores.filter((node) => chosen.includes(node));
}

function areReplicas(one: StackNode, other: StackNode): boolean {
  const set: string | undefined = setNameOf(one);
  const isSameSet: boolean = set !== undefined && set === setNameOf(other);
  return isSameSet || follows(one, other) || follows(other, one);
}

/** The name of a MongoDB replica set or a Patroni cluster. */
function setNameOf(node: StackNode): string | undefined {
  const { environment } = node.config;
  const named = environment["MONGODB_REPLICA_SET_NAME"] ?? environment["PATRONI_SCOPE"];
  return /--replSet[= ]["']?([\w.-]+)/.exec(commandOf(node))?.[1] ?? named ?? undefined;
}

/** The node is set up for replication, and has the other as a host in its settings. */
function follows(node: StackNode, other: StackNode): boolean {
  if (node === other || !REPLICATION.test(textOf(node))) return false;
  const hosts: readonly string[] = [
    ...Object.entries(node.config.environment).flatMap(([name, value]) =>
      HOST_VARIABLE.test(name) ? (value ?? []) : [],
    ),
    ...Array.from(commandOf(node).matchAll(HOST_ARGUMENT), ([, list = ""]) => list),
  ];
  const words: readonly string[] = hosts.flatMap((text) => text.split(/[^\w.-]+/));
  return words.some((word) => word !== "" && nodesNamed({ nodes: [other] }, word).length > 0);
}

/** An arbiter votes, and stores nothing. */
function isArbiter(node: StackNode): boolean {
  const mode: string = node.config.environment["MONGODB_REPLICA_SET_MODE"] ?? "";
  return /arbiter/i.test(`${node.service} ${mode}`);
}

function textOf(node: StackNode): string {
  return [commandOf(node), ...Object.keys(node.config.environment)].join(" ");
}
