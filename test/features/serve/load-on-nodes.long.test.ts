import { startUsers } from '../../support/load/ledgers.ts';
import { testStatedLoad } from '../../support/load/stated-load.ts';

testStatedLoad('Canton users, 10 of them', startUsers, 1);
