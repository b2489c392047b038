/** The random programs on which devices must agree. */
import { checkGlobal } from "../../../dsl/check/check.ts";
import { everyone } from "../../../dsl/model/role.ts";
import { isBlurred } from "../blurred.ts";
import { randomChoreography } from "../choreography.ts";
import { compute, globalOf } from "../steps.ts";
import type { Global } from "../steps.ts";

export const isAccepted = (global: Global): boolean =>
  checkGlobal(global).length === 0 && !isBlurred(global);

/** Most programs end by computing their result from every agreed value. */
export function choreographyOf(
  seed: number,
  draw: (seed: number) => Global = randomChoreography,
): Global {
  const global = draw(seed);
  if (seed % 4 === 0) return global;
  return globalOf(global.roles, [...global.steps, compute("A0", everyone)], { result: "A0" });
}
