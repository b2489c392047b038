/** Changes who belongs to the account of a stage, on which alice decides alone. */
import { amendConstitution } from "../../runtime/account/amendment.ts";
import { plainConstitution } from "../../runtime/account/constitution.ts";
import type { ConstitutionChange } from "../../runtime/account/constitution.ts";
import type { MemoryLedger } from "../../runtime/index.ts";
import { voteEvent } from "../../runtime/membership/propose.ts";
import { votesOfAlice } from "../runtime/stage.ts";

export function changeMembers(ledger: MemoryLedger, change: ConstitutionChange): void {
  const next = amendConstitution(ledger.state.constitution, change, (id) => ledger.ends(id));
  const payload = { constitution: plainConstitution(next) };
  const voter = { id: "alice", voting: votesOfAlice };
  ledger.append(voteEvent(ledger, voter, "AdoptConstitution", payload, 0).bytes);
}
