/**
 * Generates small stacks whose outcome the compose file alone determines. No service depends on a
 * time: health checks follow a list of results, and a service that must outlast the start of another
 * waits for it. service.sh is their program.
 */
import { forkRandom, type Random } from "../../../harness/workload/random/forked-random.ts";

export const IMAGE = "localhost/faultline-test-service";
export const CLIENT = "front";

export interface Need {
  readonly on: Service;
  readonly condition: "started" | "healthy" | "completed_successfully";
  readonly isRequired: boolean;
}

interface Check {
  /** `p` passes and `f` fails. The last result repeats. */
  readonly results: string;
  readonly retries: number;
  readonly interval?: string;
  readonly startPeriod?: string;
}

interface Behaviour {
  readonly restart: string;
  /** The exit status of each start. It stays once the list has ended. */
  readonly exits: readonly number[];
  readonly check?: Check;
  /** Its check fails once it stays. */
  readonly turnsSick?: boolean;
  readonly hasJobLabel?: boolean;
  /** What a dependant may wait for, besides its start. */
  readonly offers?: Need["condition"];
  /** It never reaches that condition. */
  readonly fails?: boolean;
}

export interface Service extends Behaviour {
  readonly name: string;
  readonly needs: readonly Need[];
}

export interface Stack {
  readonly name: string;
  /** Each follows those that it needs. */
  readonly services: readonly Service[];
  /** A required dependency that fails, and so fails `docker compose up`. */
  readonly culprit: Service | undefined;
}

const POLICIES = ["no", "always", "unless-stopped", "on-failure", "on-failure:2"];
/** Its first check never comes. */
export const HOURLY = "1h";

function pick<const Item>(random: Random, items: readonly Item[]): Item {
  return items[random.below(items.length)] as Item;
}

/** It is still healthy after the most failures that Docker allows, or after a start period. */
function passingCheck(random: Random): Check {
  const retries = pick(random, [1, 2, 3]);
  const usual = { results: `${"f".repeat(retries - 1)}p`, retries };
  return pick(random, [usual, usual, usual, { results: "fp", retries: 1, startPeriod: "5m" }]);
}

function server(random: Random): Behaviour {
  const check = pick(random, [
    undefined,
    undefined,
    passingCheck(random),
    { results: "f", retries: 2 },
    { results: "ffp", retries: 1 },
    { results: "p", retries: 1, interval: HOURLY },
  ]);
  const exits = pick(random, [[], [], [0], [3], [3, 0], [0, 3], [4, 4, 4]]);
  return { restart: pick(random, POLICIES), exits, ...(check && { check }) };
}

function gate(random: Random): Behaviour {
  const life = pick<Behaviour>(random, [
    { restart: pick(random, POLICIES), exits: [] },
    { restart: "no", exits: [], turnsSick: true },
    { restart: pick(random, POLICIES), exits: [3] },
    { restart: pick(random, POLICIES), exits: [0] },
    { restart: "no", exits: [0] },
    { restart: "no", exits: [0], hasJobLabel: true },
  ]);
  return { ...life, check: passingCheck(random), offers: "healthy" };
}

function job(random: Random): Behaviour {
  const life = pick(random, [
    { restart: "no", exits: [0] },
    { restart: "on-failure", exits: [3, 0] },
    { restart: "on-failure:2", exits: [3, 3, 0] },
  ]);
  return { ...life, offers: "completed_successfully" };
}

const NEVER_PASSES = { results: "f", retries: 100 };
const FAILING: readonly Behaviour[] = [
  { restart: "no", exits: [3], offers: "completed_successfully" },
  { restart: "always", exits: [], check: { results: "fffffffp", retries: 2 }, offers: "healthy" },
  { restart: "no", exits: [0], check: NEVER_PASSES, offers: "healthy" },
  { restart: "on-failure:2", exits: [3, 3, 3], offers: "completed_successfully" },
  { restart: "no", exits: [], check: { results: "f", retries: 2 }, offers: "healthy" },
  { restart: "no", exits: [5], check: NEVER_PASSES, offers: "healthy" },
].map((behaviour) => ({ ...(behaviour as Behaviour), fails: true }));

function needOf(random: Random, on: Service): Need {
  const condition = pick(random, [on.offers, on.offers, on.offers, undefined]) ?? "started";
  return { on, condition, isRequired: on.fails !== true };
}

/** @param failure makes the stack's first service a required dependency that fails in that way */
export function generateStack(seed: number, failure?: number): Stack {
  const random = forkRandom(seed, "stack");
  const name = `s${seed}`;
  const failing = (): Behaviour => pick(random, FAILING);
  const services: Service[] = [];
  const add = (behaviour: Behaviour, needs: readonly Need[]): Service => {
    const service = { ...behaviour, name: `${name}${"abcdef"[services.length]}`, needs };
    services.push(service);
    return service;
  };
  if (failure !== undefined) {
    const before = add(pick(random, [gate, job])(random), []);
    const behaviour = FAILING[failure % FAILING.length] as Behaviour;
    const culprit = add(behaviour, [needOf(random, before)]);
    const condition = culprit.offers ?? "started";
    const blocked = add(server(random), [{ on: culprit, condition, isRequired: true }]);
    add(server(random), [needOf(random, blocked)]);
    return { name, services, culprit };
  }
  for (let left: number = pick(random, [3, 3, 4, 5]); left > 0; left -= 1) {
    const kinds = left === 1 ? [server] : [server, gate, gate, gate, job, job, failing];
    const needed = services.filter((other) => other === services.at(-1) || random.below(3) === 0);
    const needs = needed.map((other) => needOf(random, other));
    add(pick(random, kinds)(random), needs);
  }
  return { name, services, culprit: undefined };
}

/**
 * The services whose start this one awaits before it exits or turns sick. Compose would race with an
 * earlier change of a healthy service. A job shows so that a dependant waits only for its start.
 */
function outlastedBy(service: Service, { services }: Stack): readonly Service[] {
  if (service.fails === true) return [];
  return services.filter(({ needs }) => {
    const condition = needs.find(({ on }) => on === service)?.condition;
    return condition === "healthy" || (condition === "started" && needs.length === 1);
  });
}

function settingsOf(service: Service, stack: Stack): object {
  const { name, needs, check } = service;
  const dependencies = needs.map(
    ({ on, condition, isRequired }) =>
      [on.name, { condition: `service_${condition}`, required: isRequired }] as const,
  );
  return {
    image: IMAGE,
    restart: service.restart,
    command: ["/bin/busybox", "sh", "/service.sh"],
    environment: {
      NAME: name,
      EXITS: service.exits.join(" "),
      RESULTS: check?.results ?? "",
      TURNS_SICK: String(service.turnsSick === true),
      OUTLASTS: outlastedBy(service, stack)
        .map((other) => other.name)
        .join(" "),
    },
    volumes: [`${stack.name}:/marks`],
    depends_on: Object.fromEntries(dependencies),
    labels: service.hasJobLabel === true ? { "faultline.job": "true" } : {},
    ...(check && {
      healthcheck: {
        test: ["CMD", "/bin/busybox", "sh", "/service.sh", "check"],
        interval: check.interval ?? "1s",
        retries: check.retries,
        start_period: check.startPeriod,
      },
    }),
  };
}

/** One compose file for stacks that share nothing, with a server for the guest's client. */
export function composeFileOf(stacks: readonly Stack[]): string {
  const services = stacks.flatMap((stack) =>
    stack.services.map((service) => [service.name, settingsOf(service, stack)] as const),
  );
  const client = { image: IMAGE, command: ["/bin/busybox", "httpd", "-f"], expose: [80] };
  const volumes = Object.fromEntries(stacks.map(({ name }) => [name, {}]));
  const file = { services: { [CLIENT]: client, ...Object.fromEntries(services) }, volumes };
  return JSON.stringify(file, null, 1);
}
