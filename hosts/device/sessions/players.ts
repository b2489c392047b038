/** Resolves the names in a session's participants to this device, other members or contacts. */
import type { Participants } from "../../../dsl/model/role.ts";
import type { Contact } from "../contacts/card.ts";

/**
 * The device that plays a role: this device (`self`), another `device` or a `guardian` of its
 * account, a `contact`, or a name that this device does not know as a member (`unknown`). `id` is
 * its name in `session.participants`.
 */
export type Player =
  | {
      readonly kind: "self" | "device" | "guardian" | "unknown";
      readonly id: string;
      readonly name?: undefined;
      readonly fingerprint?: undefined;
      readonly card?: undefined;
    }
  | (Contact & { readonly kind: "contact" });

/** The player of each single-device role, and a list for each family. @tier advanced */
export type Players<Who extends Participants> = {
  readonly [Role in keyof Who]: PlayersOfRole<Who[Role]>;
};

type PlayersOfRole<Names> = Names extends string ? Player : readonly Player[];

export function playersOf<Who extends Participants>(
  participants: Who,
  identify: (id: string) => Player,
): Players<Who>;
// The overload above supplies the result type, since `Object.fromEntries` loses the types of the
// keys.
export function playersOf(participants: Participants, identify: (id: string) => Player): object {
  return Object.fromEntries(
    Object.entries(participants).map(([role, who]) => [
      role,
      typeof who === "string" ? identify(who) : who.map(identify),
    ]),
  );
}
