/**
 * Builds the read-only view of the account that a choreography's actions receive as `account`. It
 * shows a lock only if that is held at `epoch`.
 */
import type { Account } from "../../dsl/model/action.ts";
import { isHeld } from "./locks.ts";
import type { AccountView } from "./state.ts";

export function accountAt(state: AccountView, epoch: number): Account {
  const members = state.constitution.members.map(({ id, kind }) => Object.freeze({ id, kind }));
  return Object.freeze({
    constitution: state.constitution.hash,
    members: Object.freeze(members),
    lock: (operation: string) => {
      const lock = state.lock(operation);
      if (lock === undefined || !isHeld(lock, epoch)) return undefined;
      const { holder, token, until } = lock;
      return Object.freeze({ holder, token, until });
    },
    counter: (counterId: string) => state.counter(counterId).value,
  });
}
