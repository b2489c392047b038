/**
 * Converts the steps of a called choreography, so that the explorer can show them inside the
 * caller.
 */
import type { ShownCall, ShownStep } from "./model.ts";

/**
 * Prefixes the callee's step labels with the call's, as in `Stay.Dispute`, and replaces the
 * callee's roles with the caller's.
 * @param roles maps each role of the callee to the caller's role that plays it
 */
export function shownCall(
  call: string,
  roles: ShownCall["roles"],
  steps: readonly ShownStep[],
): ShownCall {
  const players = new Map(Object.entries(roles));
  const playerOf = (role: string): string => players.get(role) ?? role;
  const inCall = ({ called, ...step }: ShownStep): ShownStep => ({
    ...step,
    label: `${call}.${step.label}`,
    from: step.from.map(playerOf),
    to: step.to.map(playerOf),
    parts: step.parts.map((part) => ({ ...part, steps: part.steps.map(inCall) })),
    ...(called && {
      called: {
        roles: Object.fromEntries(
          Object.entries(called.roles).map(([role, player]) => [role, playerOf(player)]),
        ),
        steps: called.steps.map(inCall),
      },
    }),
  });
  return { roles, steps: steps.map(inCall) };
}
