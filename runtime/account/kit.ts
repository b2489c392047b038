/**
 * Recognises a *recovery kit* among an account's members. The constitution lists it as a guardian
 * whose id follows from its signing key, so it needs no new format. The id also holds the kit's
 * cooldown, which the vote that adds it thereby fixes.
 */
import type { ConstitutionDocument, Member } from "./constitution.ts";
import { labelled, toHex } from "../crypto/hash.ts";

type Identity = Pick<Member, "id" | "kind" | "signingKey">;

const KIT_ID = /^kit-[0-9a-f]{12}(?:-([1-9]\d{0,9}))?$/;

/** @param cooldown in epochs, or 0 for none */
export function kitId(signingKey: Uint8Array, cooldown: number): string {
  const digits = toHex(labelled("aura/kit/id/v1", signingKey)).slice(0, 12);
  return cooldown === 0 ? `kit-${digits}` : `kit-${digits}-${cooldown}`;
}

/** Returns a kit's cooldown in epochs, or 0 if it has none. */
export function cooldownOfKit(id: string): number {
  return Number(KIT_ID.exec(id)?.[1] ?? 0);
}

/**
 * Whether a member is a recovery kit, such as one that `policy.change` is asked to add. Its `kind` is `guardian`.
 * @tier everyday
 */
export function isRecoveryKit({ id, kind, signingKey }: Identity): boolean {
  return kind === "guardian" && KIT_ID.test(id) && id === kitId(signingKey, cooldownOfKit(id));
}

/** Returns the account's present and revoked kits. */
export function allKits({ members, former }: ConstitutionDocument): readonly Identity[] {
  return [...members, ...former].filter(isRecoveryKit);
}

/** Returns true if the id is that of a present or revoked kit. */
export function isKitId(constitution: ConstitutionDocument, id: string): boolean {
  return KIT_ID.test(id) && allKits(constitution).some((kit) => kit.id === id);
}
