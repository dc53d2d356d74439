/** Schemathesis generates valid and invalid requests from the OpenAPI document, and checks the responses against it. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { pythonEnvironment } from '@torc/testkit/python-environment';
import { httpPortOf } from '@torc/testkit/clients/http-client';

const { folder, missing: skip } = pythonEnvironment('schemathesis', ['schemathesis==4.32.5']);

/**
 * The statuses with which a request may be rejected. A request that fits the schema can fail a condition (412), or need
 * more replicas than there are (422). A schema cannot say whether a command, a context or a cursor is valid, or whether
 * a range's bounds begin with its prefix (400).
 * Schemathesis also takes `If-Match: 0` for valid, although it violates the header's pattern (400).
 *
 * Methods and `Allow` are not checked for `/`, whose GET is the live page and not part of the API.
 * Two checks are off, because they take a key in another database for the same resource.
 */
const CONFIG = `
[checks]
use_after_free.enabled = false
ensure_resource_availability.enabled = false
negative_data_rejection.expected-statuses = [400, 401, 404, 405, 413, 422]
positive_data_acceptance.expected-statuses = ["2xx", 304, 404, 409, 412, 422]

[[operations]]
include-method = ["POST", "PUT", "DELETE"]
checks.positive_data_acceptance.expected-statuses = ["2xx", 400, 403, 409, 412, 422]

[[operations]]
include-path = ["/v1/range", "/v1/changes"]
checks.positive_data_acceptance.expected-statuses = ["2xx", 400, 409, 422]

[[operations]]
include-path = "/"
checks.allow_header_conformance.enabled = false
checks.unsupported_method.enabled = false
checks.positive_data_acceptance.expected-statuses = ["2xx", 400, 403, 409, 422]
`;

test('schemathesis finds no fault in the HTTP interface', { skip, timeout: 600_000 }, async (context) => {
  const place = new TorcShellSandbox();
  context.after(() => place.remove());
  // The user can run no administrative command, so that a generated request cannot stop the node or lock it.
  writeFileSync(join(place.folder, 'users.acl'), 'user default off\nuser app on >secret ~* +@all -@dangerous\n');
  writeFileSync(join(place.folder, 'schemathesis.toml'), CONFIG);
  const node = await place.start(/^torc ready/m, 'start', '--port', '0', '--http-port', '0', '--aclfile', 'users.acl');
  const program = join(folder, 'bin', 'schemathesis');
  const url = `http://127.0.0.1:${httpPortOf(node)}/openapi.json`;
  const options = '--auth app:secret --seed 38 --max-examples 100 --no-color';
  const { code, text, err } = await place.sh(`'${program}' run ${url} ${options}`);
  context.diagnostic(text.slice(text.lastIndexOf('SUMMARY')));
  assert.equal(code, 0, text + err);
  assert.match(text, /Tested: 13\b/);
  assert.doesNotMatch(node.output, /http-failed/);
});
