/**
 * Tracks the position of each server role in its script. An answer that arrives before its prompt
 * is kept only while the role can still reach that step, which these positions decide.
 */
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { Position } from "../../../runtime/interpreter/position.ts";
import { mayBeAsked } from "../../../runtime/interpreter/reach.ts";
import { recordsIn } from "../../../runtime/ledger/role-records.ts";
import { SERVER } from "../../wire/roles.ts";
import type { Slot } from "../state/manifest.ts";
import type { RunScope } from "./run-scope.ts";

export class RolePositions {
  readonly #scope: RunScope;
  readonly #positions = new Map<string, Position>();
  #markedStates: readonly Position["state"][] = [];

  constructor(scope: RunScope) {
    this.#scope = scope;
  }

  /**
   * Returns the position of one party's role in its script, which the interpreter keeps up to date.
   */
  readonly of = (party: string, role: string): Position =>
    getOrMake(this.#positions, `${party} ${role}`, () => new Position());

  /** True if a role has reached another step since the last `mark`. */
  get hasMoved(): boolean {
    const states = statesOf([...this.#positions.values()]);
    return (
      states.length !== this.#markedStates.length ||
      states.some((state, index) => state !== this.#markedStates[index])
    );
  }

  /** Remembers the roles' current positions, for `hasMoved`. */
  mark(): void {
    this.#markedStates = statesOf([...this.#positions.values()]);
  }

  /**
   * Returns true if the role may still reach this step, and so be prompted for it. The role may not
   * know yet that another branch was taken, so the server's single (non-family) roles are consulted
   * too. The step is ruled out if one of them must receive its message but can no longer reach it.
   */
  mayBeAsked({ party, role, step, turn }: Slot): boolean {
    const { ledger, before, client } = this.#scope;
    if (recordsIn(ledger, before.session ?? "").endOf(role, party).hasEnded) return false;
    const peers = before.serverRoles
      .filter((each) => typeof client?.participants[each] === "string")
      .map((each) => this.of(SERVER, each));
    return mayBeAsked(this.of(party, role), peers, { path: step.split("."), turn });
  }
}

/**
 * Lists the interpreter states of these positions, including those in their parallel blocks and
 * calls.
 */
function statesOf(positions: readonly Position[]): readonly Position["state"][] {
  return positions.flatMap(({ state, inner }) => [state, ...statesOf(inner)]);
}
