/** Asks this device's user whether a recovery kit may have the account's keys. */
import { accepted, rejected } from "../../../../dsl/index.ts";
import type { Verdict } from "../../../../dsl/index.ts";
import type { Asking } from "../../../../protocols/index.ts";
import { kitConsents } from "../../account/kit-records.ts";
import type { Kit } from "../../account/kit-records.ts";
import { askPolicy } from "../../account/policy.ts";
import type { KeyContext } from "../../account/key-change/context.ts";

/**
 * Asks the user the question of an `entrust` of every key to the kit, and records a consent.
 */
export async function askToEntrust(
  context: KeyContext,
  { id, signingKey }: Pick<Kit, "id" | "signingKey">,
  proposer: string,
  asking: Asking,
): Promise<Verdict> {
  const { policy, ledger } = context;
  const after = { members: [id], threshold: 1 };
  const keys = ledger.state.constitution.keys.map(({ keyset }) => ({ keyset, after }));
  const change = { operation: "entrust", proposer, keys, remove: [], kits: [id] } as const;
  const questions =
    policy?.keyChange === undefined
      ? keys.map(({ keyset }) => () => {
          const request = { ...after, keyset, proposer, replaces: false };
          return askPolicy(policy, "reshare", request, asking);
        })
      : [() => askPolicy(policy, "keyChange", change, asking)];
  for (const ask of questions) {
    const verdict = await ask();
    if (!verdict.accepted) return verdict;
  }
  if (asking.signal.aborted) return rejected("Withdrawn", "the question was withdrawn");
  kitConsents.write(context, { signingKey });
  return accepted;
}
