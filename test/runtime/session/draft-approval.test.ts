/** A signer is woken whenever its verdict on a draft may have become possible. */
import { expect, it, vi } from "vitest";
import { beginSecret } from "../../../runtime/session/journal/secret.ts";
import { closeStages, openStages } from "../../../runtime/session/run/stages.ts";
import { Drafts } from "../../../runtime/session/send/draft-approval.ts";
import { drive } from "../../../runtime/task.ts";
import { write } from "../forge.ts";
import { Said, hear, scriptOf, sessionOf } from "../scripts.ts";
import { stageOf } from "../stage.ts";

it("follows the ledger of a role that starts after the request", async () => {
  const stage = stageOf(2);
  const session = sessionOf(stage.roster, { leader: "alice", crowd: "bob" });
  const [drafts, listener, ledger] = [new Drafts(), vi.fn<() => void>(), stage.ledger("alice")];
  const stop = drafts.subscribe(listener);
  const script = scriptOf("leader", hear("One", "crowd"));
  const options = {
    session,
    script,
    device: stage.device("alice"),
    ledger,
    time: stage.clock,
    inputs: undefined,
    drafts,
  };
  const stages = openStages(options, await drive(beginSecret(options)));
  listener.mockClear();
  write(ledger, stage.device("bob"), session, "One", Said, { text: "1" });
  expect(listener).toHaveBeenCalledTimes(1);
  stop();
  write(ledger, stage.device("bob"), session, "Two", Said, { text: "2" });
  expect(listener).toHaveBeenCalledTimes(1);
  closeStages(stages);
});
