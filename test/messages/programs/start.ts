/** Sessions that are started and joined with what is not theirs. */
import { auction } from "../../fixtures/protocols/auction/generated/auction.protocol.ts";
import type { DeviceAgent } from "../../../runtime/index.ts";

declare const agent: DeviceAgent;
const params = { item: "a clock", least: 10 };
const participants = { seller: "alice", bidder: ["bob"] };
const inputs = { limit: 5, address: "here" };

agent.start(auction, { params, participants: { seller: "alice" }, inputs }); // mistake
agent.start(auction, { params, participants: { seller: "a", bidder: "b" }, inputs }); // mistake
agent.start(auction, { params, participants: { seller: "a", bider: ["b"] }, inputs }); // mistake
agent.start(auction, { participants, inputs }); // mistake
agent.start(auction, { params: { item: "a clock" }, participants, inputs }); // mistake
agent.start(auction, { params, participants }); // mistake
agent.start(auction, { params, participants, inputs: { limit: "5", address: "here" } }); // mistake
agent.start(auction, { params, participants, inputs, expire: 5 }); // mistake

const invitation = await agent.invitations(auction).next();
agent.join(invitation, {}); // mistake
agent.join(invitation, { inputs: { limit: 5 } }); // mistake
