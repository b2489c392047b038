export * from "./src/_generated/payout.protocol.ts";
