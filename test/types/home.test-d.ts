/** The options of `Home` take durations, optional policy functions, and one name for the devices to ask. */
import { expectAssignable, expectError, expectNotAssignable, expectType } from "tsd";
import { startRelay } from "../../hosts/relay/index.ts";
import { checkout } from "../fixtures/protocols/checkout/generated/checkout.protocol.ts";
import { Home, accepted, rejected } from "../../index.ts";
import type { Policy } from "../../index.ts";

const place = { folder: "", onError: console.error };
const home = await Home.open({ ...place, retention: "90d" });
const login = { purpose: "login", message: new Uint8Array() };
const order = {
  participants: { shop: "a", customer: "b" },
  params: { item: "" },
  inputs: { cents: 1 },
};

expectType<number>((await home.lock("backup", { lease: "10m" })).until);
expectType<number>((await home.sign({ ...login, until: "10m" })).statement.until);
await home.count("bills", { lifetime: "1h" });
await home.issueTicket({ lifetime: "30s" });
await home.invite("device", { lifetime: "1d" });
await home.offerLink({ until: "1d" });
await startRelay({ retention: "30d" });
home.start(checkout, { ...order, expires: "1h" });
home.handle(checkout, () => ({ inputs: order.inputs }), { with: ["contact", "guardian"] });
expectError(home.handle(checkout, () => ({ inputs: order.inputs }), { with: ["contacts"] }));
expectError(Home.open({ ...place, retention: "3 months" }));
expectError(home.issueTicket({ lifetime: 3_600_000 }));
expectError(home.invite("device", { lifetime: 3_600_000 }));
expectError(home.lock("backup", { lease: "600" }));
expectError(home.lock("backup", { lease: "1.5h" }));
expectError(home.start(checkout, { ...order, expires: "soon" }));

const answer = async (): Promise<boolean | typeof accepted> => rejected("No", "not now");
expectAssignable<Policy>({});
expectAssignable<Policy>({ change: () => accepted, derive: () => true, keyChange: answer });
expectAssignable<Policy>({ reshare: answer, sign: answer, link: answer });
expectAssignable<Policy>({ recovery: { cooldown: "2d", isWanted: answer } });
expectNotAssignable<Policy>({ change: () => undefined });
expectNotAssignable<Policy>({ derive: () => "yes" });

const options = { devices: ["laptop"] };
await home.derive({ application: "", context: "" }, options);
await home.sign({ ...login, until: new Date() }, options);
expectError(home.sign({ ...login, until: Date.now() }));
expectError(home.offerLink({ until: Date.now() }));
expectError(home.makeRecoveryKit({ cooldown: 2 }));
expectError(Home.open({ ...place, retention: 90 }));
expectError(startRelay({ retention: 90 }));
await startRelay({ retention: "unlimited" });
expectNotAssignable<Policy>({ recovery: { cooldown: 2 } });
await home.lock("backup", options);
await home.removeDevice("phone", options);
await home.reshare("dkd", options);
expectError(home.reshare("dkd", { present: ["laptop"] }));
