import { ColdObject, VaultUnavailable } from '#core/vault.ts';
import { listErrorCodes } from '#io/async/outages.ts';

/**
 * The forms of a download request, in the order in which they are tried. A caching proxy removes the headers Range and
 * If-Match, and the store then refuses the request, because its signature covers them.
 */
export const REQUEST_FORMS = ['range of a version', 'range', 'whole object'] as const;
export type RequestForm = (typeof REQUEST_FORMS)[number];

/** Remembers which form a store accepts, so that not every download begins with a refused request. */
export interface RangeFallback {
  getForm(): RequestForm;
  remember(form: RequestForm): void;
}

/** A refusal may have had another cause, and a running `serve` should notice that a proxy was corrected. */
const REMEMBER_MS = 10 * 60_000;

/** `now` is monotonic, in milliseconds. */
export function createRangeFallback(now: () => number = () => performance.now()): RangeFallback {
  let accepted: RequestForm = 'range of a version';
  let until = 0;

  return {
    getForm: () => (now() < until ? accepted : 'range of a version'),
    remember: (form) => {
      accepted = form;
      until = now() + REMEMBER_MS;
    },
  };
}

const REFUSAL_STATUSES: readonly string[] = ['400', '403', '405', '406', '412', '416', '501'];

/** Whether a request without Range and If-Match might succeed. An outage affects every form alike. */
export function mayBeRefusedForm(error: unknown): boolean {
  if (!(error instanceof VaultUnavailable) || error instanceof ColdObject) return false;

  return listErrorCodes(error).some((code) => REFUSAL_STATUSES.includes(code));
}
