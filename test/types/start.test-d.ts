/** To start a session, or to join one, takes what the choreography says, to the last field. */
import { expectError, expectType } from "tsd";
import { approvals } from "../fixtures/protocols/approvals/generated/approvals.protocol.ts";
import { auction } from "../fixtures/protocols/auction/generated/auction.protocol.ts";
import { dkd } from "../../protocols/dkd/generated/dkd.protocol.ts";
import type { DeviceAgent } from "../../runtime/index.ts";
import { fleet } from "../../runtime/simulator/testing.ts";

declare const agent: DeviceAgent;

const inputs = { limit: 5, address: "here" };
const params = { item: "a clock", least: 10 };
const participants = { seller: "alice", bidder: ["bob"] };
const all = { params, participants, inputs };

const run = agent.start(auction, all);
expectType<{ readonly price: number; readonly address: string }>(await run.result);
expectType<string>(run.session.id);
run.cancel("enough");

// A role that nobody plays, that there is none of, or that is played by too many.
expectError(agent.start(auction, { ...all, participants: { seller: "alice" } }));
expectError(agent.start(auction, { ...all, participants: { ...participants, judge: "zoe" } }));
expectError(agent.start(auction, { ...all, participants: { seller: ["a"], bidder: ["b"] } }));
expectError(agent.start(auction, { ...all, participants: { seller: "a", bidder: "b" } }));

// Parameters and inputs that are missing, unknown, or of another type.
expectError(agent.start(auction, { participants, inputs }));
expectError(agent.start(auction, { ...all, params: { item: "a clock" } }));
expectError(agent.start(auction, { ...all, params: { item: "a clock", least: "ten" } }));
expectError(agent.start(auction, { params, participants }));
expectError(agent.start(auction, { ...all, inputs: { limit: 5 } }));
expectError(agent.start(auction, { ...all, signals: new AbortController().signal }));

// A protocol of the house is started like any other.
expectError(agent.start(dkd, { ...all, params: {} }));

// An invitation is of the protocol that it was asked for.
for (const invitation of agent.invitations(auction).now()) {
  expectType<number>(invitation.session.params.least);
  expectType<{ readonly price: number; readonly address: string }>(
    await agent.join(invitation, { inputs }).result,
  );
  expectError(agent.join(invitation, {}));
  expectError(agent.join(invitation, { inputs: { limit: "5", address: "here" } }));
}

// In a test, each device brings its own.
const devices = fleet("alice", "bob");
const played = await devices.play(auction, { params, participants, inputs: () => inputs });
expectType<number>(played.result.price);
expectError(devices.play(auction, { params, participants }));
expectError(devices.play(approvals, { params, participants, inputs: () => inputs }));
