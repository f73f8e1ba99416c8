/** Tells which services use one image, however each of them spells its name. */
import type { Config } from "./deployment.ts";

/** Compose names a build without `image` after its project and its service. */
export function imageOf(name: string, config: Config): string {
  return config.services[name]?.image ?? `${config.name}-${name}`;
}

/** The service that builds the image of this one: itself, another, or none. */
export function builderOf(name: string, config: Config): string | undefined {
  return [name, ...servicesAlike(name, config)].find(
    (other) => config.services[other]?.build !== undefined,
  );
}

/** The services with the same image as this one, which is among them. */
export function servicesAlike(name: string, config: Config): readonly string[] {
  const own = shortened(imageOf(name, config));
  return Object.keys(config.services).filter((other) => shortened(imageOf(other, config)) === own);
}

/** Without the registry, the namespace and the tag that Docker assumes. */
function shortened(image: string): string {
  return image
    .replace(/^((index\.)?docker\.io\/)?(library\/(?!.*\/))?/, "")
    .replace(/:latest$/, "");
}
