import type { MemberId } from './members.ts';

/** Members in one page: one step starts their deliveries. */
export const MEMBERS_A_PAGE = 40;
/** Most pages at once. 4,000 names of 43 bytes take 172 of the 256 KiB of a state. */
export const MOST_PAGES = 100;

/** Splits members into pages, sorted by name. `more`: some did not fit. */
export function pagesOf(members: readonly MemberId[]): { readonly pages: MemberId[][]; readonly more: boolean } {
  const inOrder = members.toSorted();
  const count = Math.min(MOST_PAGES, Math.ceil(inOrder.length / MEMBERS_A_PAGE));
  const pages = Array.from({ length: count }, (_, n) => inOrder.slice(n * MEMBERS_A_PAGE, (n + 1) * MEMBERS_A_PAGE));
  return { pages, more: inOrder.length > MOST_PAGES * MEMBERS_A_PAGE };
}
