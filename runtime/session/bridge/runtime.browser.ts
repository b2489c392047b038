/** Replaces `runtime.ts` in browser bundles (see package.json). */
import type * as runtime from "./exports.ts";
import type { values } from "./values.ts";

export let COMPARE_WITHIN: typeof runtime.COMPARE_WITHIN;
export let Confirmation: typeof runtime.Confirmation;
export let Notifier: typeof runtime.Notifier;
export let ProtocolError: typeof runtime.ProtocolError;
export let REQUEST: typeof runtime.REQUEST;
export let UNSETTLED: typeof runtime.UNSETTLED;
export let VOTE: typeof runtime.VOTE;
export let abortCauseOf: typeof runtime.abortCauseOf;
export let abortRecord: typeof runtime.abortRecord;
export let abortWatch: typeof runtime.abortWatch;
export let abortedError: typeof runtime.abortedError;
export let abortedStep: typeof runtime.abortedStep;
export let actionContext: typeof runtime.actionContext;
export let addressedStep: typeof runtime.addressedStep;
export let allNodes: typeof runtime.allNodes;
export let amountsOf: typeof runtime.amountsOf;
export let answerOf: typeof runtime.answerOf;
export let bodiesIn: typeof runtime.bodiesIn;
export let callAuthor: typeof runtime.callAuthor;
export let calledScripts: typeof runtime.calledScripts;
export let changedBody: typeof runtime.changedBody;
export let childSession: typeof runtime.childSession;
export let completedStep: typeof runtime.completedStep;
export let confirmedStep: typeof runtime.confirmedStep;
export let detached: typeof runtime.detached;
export let drive: typeof runtime.drive;
export let instructionOf: typeof runtime.instructionOf;
export let isDue: typeof runtime.isDue;
export let isEventWrite: typeof runtime.isEventWrite;
export let isPromise: typeof runtime.isPromise;
export let labelOf: typeof runtime.labelOf;
export let majorityOf: typeof runtime.majorityOf;
export let mayReadComputed: typeof runtime.mayReadComputed;
export let membersOf: typeof runtime.membersOf;
export let nowOf: typeof runtime.nowOf;
export let placeOf: typeof runtime.placeOf;
export let present: typeof runtime.present;
export let quorumWatch: typeof runtime.quorumWatch;
export let recordStep: typeof runtime.recordStep;
export let restore: typeof runtime.restore;
export let resumedInputs: typeof runtime.resumedInputs;
export let sessionDuration: typeof runtime.sessionDuration;
export let sideBySide: typeof runtime.sideBySide;
export let snapshotOf: typeof runtime.snapshotOf;
export let standingOf: typeof runtime.standingOf;
export let startAgain: typeof runtime.startAgain;
export let stored: typeof runtime.stored;
export let storedInputs: typeof runtime.storedInputs;
export let tallyStep: typeof runtime.tallyStep;
export let tellError: typeof runtime.tellError;
export let turnIn: typeof runtime.turnIn;
export let voteStep: typeof runtime.voteStep;
export let waitFor: typeof runtime.waitFor;
export let writeNote: typeof runtime.writeNote;
export let writeRecordAlone: typeof runtime.writeRecordAlone;

export function provide(given: typeof values): void {
  [
    COMPARE_WITHIN,
    Confirmation,
    Notifier,
    ProtocolError,
    REQUEST,
    UNSETTLED,
    VOTE,
    abortCauseOf,
    abortRecord,
    abortWatch,
    abortedError,
    abortedStep,
    actionContext,
    addressedStep,
    allNodes,
    amountsOf,
    answerOf,
    bodiesIn,
    callAuthor,
    calledScripts,
    changedBody,
    childSession,
    completedStep,
    confirmedStep,
    detached,
    drive,
    instructionOf,
    isDue,
    isEventWrite,
    isPromise,
    labelOf,
    majorityOf,
    mayReadComputed,
    membersOf,
    nowOf,
    placeOf,
    present,
    quorumWatch,
    recordStep,
    restore,
    resumedInputs,
    sessionDuration,
    sideBySide,
    snapshotOf,
    standingOf,
    startAgain,
    stored,
    storedInputs,
    tallyStep,
    tellError,
    turnIn,
    voteStep,
    waitFor,
    writeNote,
    writeRecordAlone,
  ] = given;
}
