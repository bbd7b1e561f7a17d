import type { MemberId } from './members.ts';

/** Page size. One workflow step starts the deliveries of one page. */
export const MEMBERS_PER_PAGE = 40;
/** Keeps the workflow state small: 4,000 names of 43 bytes take 172 of the allowed 256 KiB. */
export const MAX_MEMBER_PAGES = 100;

/** Splits members into pages, sorted by name. `more`: some did not fit. */
export function paginateMembers(members: readonly MemberId[]): {
  readonly pages: MemberId[][];
  readonly more: boolean;
} {
  const inOrder = members.toSorted();
  const count = Math.min(MAX_MEMBER_PAGES, Math.ceil(inOrder.length / MEMBERS_PER_PAGE));
  const pages = Array.from({ length: count }, (_, n) =>
    inOrder.slice(n * MEMBERS_PER_PAGE, (n + 1) * MEMBERS_PER_PAGE),
  );
  return { pages, more: inOrder.length > MAX_MEMBER_PAGES * MEMBERS_PER_PAGE };
}
