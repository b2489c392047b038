/** Stories that `service.start` begins. People on the server read its inbox, and any others connect to the room. */
import type { ServedPrompt, WorkflowService } from "../../../../hosts/server/index.ts";
import type { ProtocolError } from "../../../../index.ts";
import type { Notice } from "../../../../runtime/index.ts";
import { Process, reportsIn } from "../application.ts";
import { FAMILY } from "../contract.ts";
import { onServer } from "../on-server.ts";
import { SERVER, clientsOf, participantsOf, rolesOf } from "../story.ts";
import type { Defect } from "../story.ts";
import { MAX_ABSENCE, ROOM, ServedStage } from "./served.ts";
import type { Host } from "./stage.ts";

export function started(name: "start" | "start with a store"): Host {
  const start: Host["start"] = (protocol, app) =>
    new StartedStage(protocol, app, name === "start with a store").start();
  return {
    name,
    rule: "server",
    retell: onServer,
    start,
    ...(name === "start" && { maxAbsence: MAX_ABSENCE }),
  };
}

/** The server's parties in one of its processes, by their names in the story. */
type Parties = ReadonlyMap<string, Process>;

class StartedStage extends ServedStage {
  protected override readonly room = ROOM;
  /** In the order of their ids: "server", "server-01", and so on. */
  readonly #names = [SERVER, ...(this.app.story.membersOnServer ?? [])];
  /** The prompts that people have before them. */
  readonly #shown = new Map<string, AbortController>();
  #parties: Parties = new Map();
  /** Absent while the server is stopped, or has a defect. */
  #service: WorkflowService | undefined;
  #hasMail = false;

  /** Only `onPrompt` interrupts the time, so a prompt without that call is answered too late. */
  override async pass(seconds: number, until: () => boolean): Promise<void> {
    const end = this.now() + seconds;
    do {
      await super.pass(end - this.now(), () => this.#hasMail || until());
      this.#hasMail = false;
    } while ((await this.#readInbox()) || (this.now() < end && !until()));
  }

  override stop(device: string): Promise<void> {
    if (device === SERVER) {
      for (const party of this.#parties.values()) party.kill();
      this.#shown.clear();
      this.#service = undefined;
    }
    return super.stop(device);
  }

  /** Each good deployment starts the session again, which must change nothing. */
  protected override async serve(lead: Process, defect?: Defect): Promise<void> {
    const parties = (this.#parties = new Map(
      this.#names.map((name) => [name, name === SERVER ? lead : new Process(this.app, name)]),
    ));
    const { service } = await this.cluster.start(
      this.#options(parties, defect),
      this.version(defect),
    );
    if (defect === undefined) {
      for (const party of parties.values()) party.record({ kind: "joined" });
      await service.start({ id: ROOM, users: participantsOf(this.app.story) });
      // People look at an inbox that was out of reach.
      [this.#service, this.#hasMail] = [service, true];
    }
    this.#follow(service, parties);
  }

  #options(parties: Parties, defect?: Defect): object {
    const { story, history } = this.app;
    const lead = partyIn(parties, SERVER);
    const role = [...rolesOf(story, SERVER), ...(parties.size > 1 ? [FAMILY] : [])];
    // Without a single role on the server, the first member has the id "server".
    const first = rolesOf(story, SERVER).length === 0 && parties.size > 1 ? 1 : 0;
    // An `undo` names its party as the story does.
    const byId = (id: string) =>
      parties.get(id) ?? partyIn(parties, this.#names[Number(id.split("-")[1] ?? first)]);
    const byKey = (key = "") => parties.get(history.deviceOf(key)) ?? lead;
    const actions = () => lead.actions(role, defect, byId);
    const isFunction = story.defect !== undefined || story.failsToResume === true;
    const onOrphan: Process["onOrphan"] = (orphan) => {
      // A stored answer that no prompt took is reported under its user, and not under the prompt's key.
      const { key } =
        this.app.history
          .all("started", String(orphan.user))
          .find(({ step }) => step?.label === orphan.step && story.asked.includes(step)) ?? {};
      const told =
        key === undefined || history.deviceOf(orphan.idempotencyKey) !== "nobody"
          ? orphan
          : { ...orphan, once: true, idempotencyKey: key };
      byKey(told.idempotencyKey).onOrphan(told);
    };
    return {
      role,
      ...(clientsOf(story).length === 0
        ? { server: undefined, authenticate: undefined }
        : { invitedOnly: true }),
      ...(role.length > 0 && { actions: isFunction ? actions : actions() }),
      ...(rolesOf(story, SERVER).length > 0 && { save: lead.save }),
      onPrompt: () => (this.#hasMail = true),
      onOrphan,
      onError: (error: unknown) =>
        this.givesUp(error) || byKey(reportsIn(error)[0]?.idempotencyKey).onError(error),
      observe: (notice: Notice) => {
        const party = byId(notice.device);
        if (notice.kind === "returned")
          party.record({ kind: "role completed", value: notice.role });
        if (notice.kind === "aborted" && party !== lead) party.onFailure("aborted");
      },
    };
  }

  /** A member has no result of its own. It shares the session's, unless it has failed alone. */
  #follow(service: WorkflowService, parties: Parties): void {
    const { story, history } = this.app;
    const waiting = () =>
      [...parties].flatMap(([name, party]) =>
        history.hasEnded(name) || rolesOf(story, name).length === 0 ? [] : party,
      );
    service.result(ROOM).then(
      (value) => waiting().forEach((party) => party.record({ kind: "completed", value })),
      (error: ProtocolError) => {
        for (const party of waiting()) party.onFailure(error);
        if (!partyIn(parties, SERVER).isDead) history.calls.checkRan(error.ran);
      },
    );
  }

  /** @returns whether it has a new prompt */
  async #readInbox(): Promise<boolean> {
    const service = this.#service;
    if (service === undefined) return false;
    const before = this.#shown.size;
    const gone = new Map(this.#shown);
    for (const user of this.#names)
      for (const prompt of await service.prompts({ user }))
        if (!gone.delete(prompt.promptId)) this.#show(service, prompt, user);
    for (const closing of gone.values()) closing.abort();
    return this.#shown.size > before;
  }

  #show(service: WorkflowService, prompt: ServedPrompt, user: string): void {
    const { id, step, promptId } = prompt;
    const closing = new AbortController();
    const naming = [{}, { promptId }, { key: `${step} of ${user}` }][this.app.story.seed % 3];
    this.#shown.set(promptId, closing);
    partyIn(this.#parties, user).show({
      ...prompt,
      signal: closing.signal,
      answer: (value) => service.answer(id, step, value, { user, ...naming }),
    });
  }
}

function partyIn(parties: Parties, name = "nobody"): Process {
  const party = parties.get(name);
  if (party === undefined) throw new Error(`${name} is not on the server`);
  return party;
}
