/** A Paxos leader that proposes its own value, although a quorum may have accepted another. */
import { paxos } from "../paxos/trial.ts";

export const trial = paxos(false);
