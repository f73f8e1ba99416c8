/** Lets a workload's clients run commands in a run's service containers. */
import { ContainerServices } from "../../../docker/commands/container-services.ts";
import type { RunProject } from "../../../docker/project.ts";
import type { Services } from "../../../rig/services.ts";
import { pause } from "../../process/deadline.ts";
import type { Container } from "./container.ts";
import type { Containers } from "./containers.ts";

/** @param own the name of one of Faultline's own containers */
export function servicesIn({ all }: Containers, project: RunProject, own: string): Services {
  const replicasOf = (service: string): readonly Container[] =>
    all.filter(({ node }) => node.service === service);
  const namesOf = (service: string): readonly string[] => replicasOf(service).map((it) => it.name);
  const services = new ContainerServices({ project, own, namesOf });
  return {
    inspect: (place) => services.inspect(place),
    async run(command) {
      // As `Containers.whenIdle` explains, a pause must not meet the start of a command.
      const replicas = replicasOf(command.service);
      while (replicas.some(({ isPausing }) => isPausing)) await pause(10);
      for (const container of replicas) container.commands += 1;
      const result = await services.run(command);
      for (const container of replicas) container.commands -= 1;
      return result;
    },
  };
}
