/** `reason` is a closed union, and optional when an application makes an error. */
import { expectError, expectNotAssignable, expectType } from "tsd";
import { ProtocolError } from "../../dsl/index.ts";
import type { ProtocolErrorReason } from "../../dsl/index.ts";
import type { ProtocolErrorReason as FromTypes } from "../../dsl/types.ts";

const init = { code: "Aborted", what: "sold out", todo: "Order later" } as const;
const error = new ProtocolError(init);
expectType<ProtocolErrorReason | undefined>(error.reason);
expectType<FromTypes | undefined>(new ProtocolError({ ...init, reason: "Declined" }).reason);
expectType<string | undefined>(error.detail);
expectNotAssignable<ProtocolErrorReason>("Canceled");
expectError(new ProtocolError({ ...init, reason: "SoldOut" }));
expectError((error.reason = "Cancelled"));
