/** Small readers of a compose file's settings. */
import { dirname, posix, relative, sep } from "node:path";
import type { Config, ServiceConfig } from "../../../docker/file/deployment.ts";
import type { ImageConfig } from "../../../docker/image.ts";
import type { Invocation } from "../servers/server.ts";

export type GivenMount = ServiceConfig["volumes"][number];

/** A setting that is a word or a list, as a list. */
export function listOf(setting: unknown): readonly string[] {
  return [setting ?? []].flat().map(String);
}

/** A setting that is a map, or absent. */
export function mapOf(setting: unknown): Readonly<Record<string, unknown>> {
  return typeof setting === "object" ? { ...setting } : {};
}

export function targetOf({ target = "/" }: GivenMount): string {
  return posix.resolve("/", target);
}

/** A path from the project's folder, so that it holds in another copy of the project. */
export function pathIn({ file }: { readonly file: string }, path: string): string {
  const inside = relative(dirname(file), path).replaceAll(sep, "/");
  return /^\.\.(\/|$)/.test(inside) ? path : `./${inside}`;
}

/** The host names of a service on one network, or on any. */
export function namesOf(name: string, { services }: Config, network?: string): readonly string[] {
  const { container_name: container, hostname, networks = {} } = services[name] ?? {};
  const aliases = Object.entries(networks)
    .filter(([key]) => key === (network ?? key))
    .flatMap(([, settings]) => listOf(settings?.aliases));
  const linked = Object.values(services)
    .flatMap(({ links }) => listOf(links))
    .flatMap((link) => (link.startsWith(`${name}:`) ? link.slice(name.length + 1) : []));
  return [...new Set([name, ...listOf(container), ...listOf(hostname), ...aliases, ...linked])];
}

/** Each service follows all that it depends on. Compose has refused a cycle. */
export function withDependencies(
  { services }: Config,
  names: readonly string[],
): readonly string[] {
  const ordered = new Set<string>();
  const visit = (name: string): void => {
    if (ordered.has(name)) return;
    for (const needed of Object.keys(services[name]?.depends_on ?? {})) visit(needed);
    ordered.add(name);
  };
  for (const name of names) visit(name);
  return [...ordered];
}

/** The image's `CMD`, unless the service's entry point or empty command discards it. */
export function defaultCommandOf(service: ServiceConfig, image: ImageConfig): readonly string[] {
  return service.entrypoint != null || service.command?.length === 0 ? [] : image.Cmd;
}

export function invocationOf(service: ServiceConfig, image: ImageConfig): Invocation {
  const environment = new Map(image.Env.map((pair) => pair.split(/=(.*)/s, 2) as [string, string]));
  for (const [name, value] of Object.entries(service.environment)) {
    if (value === null) environment.delete(name);
    else environment.set(name, value);
  }
  const command = listOf(service.command ?? defaultCommandOf(service, image));
  return {
    command: [...listOf(service.entrypoint ?? image.Entrypoint), ...command],
    environment,
    imageCommand: image.Cmd,
  };
}
