/** The steps inside a call, as steps of the choreography that is shown. */
import type { ShownCall, ShownStep } from "./model.ts";

/**
 * Names the callee's steps like `Stay.Dispute`, and gives them the caller's roles.
 *
 * @param roles role of the callee → role of the caller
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
