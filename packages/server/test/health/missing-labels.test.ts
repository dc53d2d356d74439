/** Tests which members count as having no zone or data centre. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ReportedRingStatus } from '../../src/health/cluster-view.ts';
import { failureDomainSummary, failureDomainWarnings } from '../../src/health/failure-domains.ts';

function ringOf(locations: string): ReportedRingStatus {
  const members = locations.split(' ').map((location, at) => {
    const [dc, rack] = location.split('/');
    return { node: `n${at + 1}`, dc, rack };
  });
  const classes = [{ copies: 3, seats: [members.slice(0, 3).map((_, at) => at + 1)] }];
  return { members, classes, failureDomains: { factor: '3', domains: [] } } as unknown as ReportedRingStatus;
}

test('a default label among chosen ones is reported, and is not counted as a zone or data centre', () => {
  for (const [locations, summary, warned] of [
    ['dc1/a dc1/b dc1/rack1', '3, 2 zones, 1 member without a zone, 1 data centre', 'n3 has no zone'],
    ['dc1/a dc1/rack1 dc1/rack1', '3, 1 zone, 2 members without a zone, 1 data centre', 'n2 and n3 have no zone'],
    ['e/a w/a dc1/a', '3, 3 zones, 2 data centres, 1 member without a data centre', 'n3 has no data centre'],
    ['dc1/rack1 dc1/rack2 dc1/rack3', '3, 3 zones, 1 data centre', ''],
    ['dc1/rack1 dc2/rack1 dc3/a', '3, 3 zones, 3 data centres', ''],
    ['dc1/rack1 dc1/rack1', '3 (only 2 replicas placed), 1 zone, 1 data centre', ''],
  ] as const) {
    const ring = ringOf(locations);
    assert.equal(failureDomainSummary(ring), `replication factor ${summary}`);
    assert.equal(failureDomainWarnings(ring).join().split(',')[0], warned);
  }
});
