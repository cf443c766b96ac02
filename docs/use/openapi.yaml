openapi: 3.0.3
info:
  title: raftcs-gateway
  version: '1'
  description: >-
    A raftcs cluster over HTTP. Each outcome has its own status: 2xx done, 4xx refused, 503 not
    applied (retry), 504 unknown (it may have happened, at most once). With an Idempotency-Key, a
    4xx or 500 can have the outcome `unknown` too.
servers:
  - url: http://localhost:7080
security:
  - {}
  - token: []
paths:
  /v1/kv/{key}:
    parameters:
      - $ref: '#/components/parameters/key'
      - $ref: '#/components/parameters/service'
    get:
      operationId: getKey
      summary: The value of a key, as bytes or, where JSON is accepted, with its version.
      parameters:
        - $ref: '#/components/parameters/maxAge'
        - $ref: '#/components/parameters/minIndex'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifNoneMatch'
      responses:
        '200':
          description: The value. Its version is the ETag.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
            application/json:
              schema: {$ref: '#/components/schemas/Entry'}
        '304': {description: The key has a version that If-None-Match names.}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/ConditionFailed'}
        '503': {$ref: '#/components/responses/NotApplied'}
    put:
      operationId: putKey
      summary: Sets a key to the bytes of the body.
      parameters:
        - $ref: '#/components/parameters/idempotencyKey'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifNoneMatch'
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200': {$ref: '#/components/responses/Changed'}
        '204': {$ref: '#/components/responses/Done'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '412': {$ref: '#/components/responses/ConditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '422': {$ref: '#/components/responses/OtherRequest'}
        '503': {$ref: '#/components/responses/NotApplied'}
        '504': {$ref: '#/components/responses/Unknown'}
    delete:
      operationId: deleteKey
      summary: Deletes a key.
      parameters:
        - $ref: '#/components/parameters/idempotencyKey'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifNoneMatch'
      responses:
        '200': {$ref: '#/components/responses/Changed'}
        '204': {$ref: '#/components/responses/Done'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/ConditionFailed'}
        '422': {$ref: '#/components/responses/OtherRequest'}
        '503': {$ref: '#/components/responses/NotApplied'}
        '504': {$ref: '#/components/responses/Unknown'}
  /v1/kv/{key}/incr:
    parameters:
      - $ref: '#/components/parameters/key'
      - $ref: '#/components/parameters/service'
    post:
      operationId: incrementKey
      summary: Adds to the number in a key; a missing key counts as 0.
      parameters:
        - $ref: '#/components/parameters/idempotencyKey'
        - name: by
          in: query
          description: The increment; 1 by default.
          schema: {type: integer, format: int64}
      responses:
        '200':
          description: The new value.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
          content:
            text/plain:
              schema: {type: string}
            application/json:
              schema:
                type: object
                required: [number, version]
                properties:
                  number: {type: integer, format: int64}
                  version: {type: integer, format: int64}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '409': {$ref: '#/components/responses/Refused'}
        '422': {$ref: '#/components/responses/OtherRequest'}
        '503': {$ref: '#/components/responses/NotApplied'}
        '504': {$ref: '#/components/responses/Unknown'}
  /v1/kv/{prefix}/:
    parameters:
      - name: prefix
        in: path
        required: true
        description: Selects the keys that begin with this prefix and a slash.
        schema: {type: string}
      - $ref: '#/components/parameters/service'
    get:
      operationId: listKeys
      summary: Keys with their values, in the order of their bytes; or their changes as events.
      parameters:
        - $ref: '#/components/parameters/maxAge'
        - $ref: '#/components/parameters/minIndex'
        - name: limit
          in: query
          schema: {type: integer, minimum: 1, maximum: 10000}
        - name: after
          in: query
          description: The last key of the previous page, if `more` was true.
          schema: {type: string}
        - name: watch
          in: query
          description: "1: a stream of server-sent events: put, delete, current, reset and problem."
          schema: {type: integer, enum: [0, 1]}
        - name: from
          in: query
          description: With watch, the first version to stream.
          schema: {type: integer, format: int64}
        - name: Last-Event-ID
          in: header
          description: With watch, the id of the last event received.
          schema: {type: string}
      responses:
        '200':
          description: The keys, or the stream.
          content:
            application/json:
              schema:
                type: object
                required: [keys, more]
                properties:
                  keys:
                    type: array
                    items: {$ref: '#/components/schemas/Entry'}
                  more: {type: boolean}
            text/event-stream:
              schema: {type: string}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '503': {$ref: '#/components/responses/NotApplied'}
  /v1/sql/{name}:
    parameters:
      - $ref: '#/components/parameters/name'
    post:
      operationId: runSql
      summary: Runs SQL statements as one transaction.
      parameters:
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              oneOf:
                - $ref: '#/components/schemas/Statement'
                - type: array
                  items: {$ref: '#/components/schemas/Statement'}
      responses:
        '200':
          description: One result, or an array of them for an array of statements.
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/Result'
                  - type: array
                    items: {$ref: '#/components/schemas/Result'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Refused'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '422': {$ref: '#/components/responses/OtherRequest'}
        '503': {$ref: '#/components/responses/NotApplied'}
        '504': {$ref: '#/components/responses/Unknown'}
  /v1/call/{name}:
    parameters:
      - $ref: '#/components/parameters/name'
    post:
      operationId: callService
      summary: Sends the body to a service as a command.
      description: A typed method without a valid result gives 500, as in invokeMethod.
      parameters:
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200': {$ref: '#/components/responses/Reply'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Refused'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '422': {$ref: '#/components/responses/OtherRequest'}
        '503': {$ref: '#/components/responses/NotApplied'}
        '504': {$ref: '#/components/responses/Unknown'}
  /v1/query/{name}:
    parameters:
      - $ref: '#/components/parameters/name'
    post:
      operationId: queryService
      summary: Sends the body to a service as a query, which changes nothing.
      description: A typed method without a valid result gives 500, as in invokeMethod.
      parameters:
        - $ref: '#/components/parameters/maxAge'
        - $ref: '#/components/parameters/minIndex'
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200': {$ref: '#/components/responses/Reply'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Refused'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '503': {$ref: '#/components/responses/NotApplied'}
  /v1/services/{name}:
    parameters:
      - $ref: '#/components/parameters/name'
    get:
      operationId: describeService
      summary: Lists the methods of a typed service.
      responses:
        '200':
          description: The type, the behaviour version in force, and its methods.
          content:
            application/json:
              schema:
                type: object
                required: [type, version, methods]
                properties:
                  type: {type: string}
                  version: {type: integer}
                  methods:
                    type: array
                    items: {type: object, additionalProperties: true}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/NotApplied'}
  /v1/services/{name}/openapi.json:
    parameters:
      - $ref: '#/components/parameters/name'
    get:
      operationId: getServiceOpenapi
      summary: Describes the methods of a typed service with their types, for generators of clients.
      responses:
        '200':
          description: OpenAPI 3.1
          content:
            application/json:
              schema: {type: object, additionalProperties: true}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/NotApplied'}
  /v1/services/{name}/{method}:
    parameters:
      - $ref: '#/components/parameters/name'
      - {name: method, in: path, required: true, schema: {type: string}}
    get:
      operationId: watchQuery
      summary: Watches a query of a table service.
      parameters:
        - {name: watch, in: query, required: true, schema: {type: integer, enum: [1]}}
        - name: args
          in: query
          description: The arguments in JSON, as in the body of POST.
          schema: {type: string}
        - $ref: '#/components/parameters/maxAge'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: >-
            Server-sent events. `result` has the response of POST, now and whenever it changes, and
            its log index as the id. `problem` has a problem document.
          content:
            text/event-stream:
              schema: {type: string}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/NotApplied'}
    post:
      operationId: invokeMethod
      summary: Calls a command or a query of a typed service.
      description: A duplicate in a unique index gives 409, with the outcome `not_applied`.
      parameters:
        - $ref: '#/components/parameters/idempotencyKey'
        - $ref: '#/components/parameters/maxAge'
        - $ref: '#/components/parameters/minIndex'
      requestBody:
        description: The arguments, by name or in order. An omitted one gets its described default.
        content:
          application/json:
            schema:
              oneOf:
                - {type: object, additionalProperties: true}
                - {type: array, items: {}}
      responses:
        '200':
          description: The method's result.
          headers:
            Raftcs-Index:
              description: The call's log index, for `min_index`.
              schema: {type: integer, format: int64}
          content:
            application/json:
              schema:
                type: object
                required: [result]
                properties:
                  result: {}
        '400': {$ref: '#/components/responses/BadRequest'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Refused'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '422': {$ref: '#/components/responses/OtherRequest'}
        '500': {$ref: '#/components/responses/MethodFailed'}
        '503': {$ref: '#/components/responses/NotApplied'}
        '504': {$ref: '#/components/responses/Unknown'}
  /health:
    get:
      operationId: getHealth
      summary: Whether the gateway has its sessions with a leader. It needs no token.
      security: []
      responses:
        '200':
          description: The gateway is connected.
          content:
            application/json:
              schema:
                type: object
                properties:
                  healthy: {type: boolean}
                  warning: {type: string, description: Present if the last reload has failed.}
        '503': {$ref: '#/components/responses/NotApplied'}
  /openapi.yaml:
    get:
      operationId: getDescription
      summary: This description. It needs no token.
      security: []
      responses:
        '200':
          description: OpenAPI 3.0
          content:
            application/yaml:
              schema: {type: string}
components:
  securitySchemes:
    token: {type: http, scheme: bearer}
  parameters:
    key:
      name: key
      in: path
      required: true
      description: Bytes, percent-encoded. A slash at the end is %2F.
      schema: {type: string}
    name:
      name: name
      in: path
      required: true
      description: The name of the service.
      schema: {type: string}
    service:
      name: service
      in: query
      description: The key-value service; `kv` by default.
      schema: {type: string}
    maxAge:
      name: max_age_ms
      in: query
      description: Maximum staleness. Any server within the bound can respond without the leader.
      schema: {type: integer, format: int64, minimum: 1}
    minIndex:
      name: min_index
      in: query
      description: Minimum version to read, such as the ETag of a write. The result may be stale.
      schema: {type: integer, format: int64, minimum: 0}
    ifMatch:
      name: If-Match
      in: header
      description: Only if the key has one of these ETags; with `*`, only if the key exists.
      schema: {type: string}
    ifNoneMatch:
      name: If-None-Match
      in: header
      description: Only if the key has none of these ETags; with `*`, only if there is no such key.
      schema: {type: string}
    idempotencyKey:
      name: Idempotency-Key
      in: header
      description: >-
        However often the request is sent with this key, it takes effect once, and each time the
        answer is the same.
      schema: {type: string, minLength: 1, maxLength: 1024}
  headers:
    ETag:
      description: The key's version, in quotes.
      schema: {type: string}
  schemas:
    Entry:
      type: object
      required: [key, value, version]
      properties:
        key: {type: string}
        key_encoding: {type: string, enum: [base64], description: Only if it is not valid UTF-8.}
        value: {type: string}
        value_encoding: {type: string, enum: [base64], description: Only if it is not valid UTF-8.}
        version: {type: integer, format: int64}
    Statement:
      type: object
      required: [sql]
      additionalProperties: false
      properties:
        sql: {type: string}
        args:
          description: >-
            An array for `?`, or an object for `:name`, of null, booleans, numbers, strings and
            {"base64": "..."} for bytes.
          oneOf:
            - type: array
              items: {}
            - type: object
              additionalProperties: true
    Result:
      type: object
      required: [columns, rows, changes, last_id]
      properties:
        columns:
          type: array
          items: {type: string}
        rows:
          type: array
          items:
            type: array
            items: {}
        changes: {type: integer, format: int64}
        last_id: {type: integer, format: int64}
    Problem:
      type: object
      required: [status, detail, outcome]
      properties:
        status: {type: integer}
        detail: {type: string}
        outcome: {type: string, enum: [done, refused, not_applied, unknown]}
        code: {type: integer, description: The service's result code.}
        reply: {type: string, description: The service's reply.}
        reply_encoding: {type: string, enum: [base64]}
  responses:
    Done:
      description: The write was applied. The version is the ETag.
      headers:
        ETag: {$ref: '#/components/headers/ETag'}
    Changed:
      description: The write was applied, where JSON is accepted.
      headers:
        ETag: {$ref: '#/components/headers/ETag'}
      content:
        application/json:
          schema:
            type: object
            required: [version]
            properties:
              version: {type: integer, format: int64}
    Reply:
      description: The service's reply, as bytes or, where JSON is accepted, within it.
      content:
        application/octet-stream:
          schema: {type: string, format: binary}
        application/json:
          schema:
            type: object
            required: [reply]
            properties:
              reply: {type: string}
              reply_encoding: {type: string, enum: [base64]}
    BadRequest:
      description: The request is invalid.
      content: &problem
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    Unauthorized:
      description: The token is missing or unknown.
      content: *problem
    Forbidden:
      description: The token or the gateway's key lacks the role, or the request is cross-origin.
      content: *problem
    NotFound:
      description: There is no such key or service.
      content: *problem
    Refused:
      description: >-
        The service refused it. The built-in services change nothing then. A service of your own
        keeps whatever it changed before it refused.
      content: *problem
    ConditionFailed:
      description: If-Match or If-None-Match does not hold. Nothing has changed.
      content: *problem
    TooLarge:
      description: The body, or the result, is too large.
      content: *problem
    OtherRequest:
      description: >-
        An earlier request holds the Idempotency-Key and may have run, so the outcome is `unknown`.
        Resend that request unchanged, or check its effect before you use a new key.
      content: *problem
    MethodFailed:
      description: >-
        The service failed. With the outcome `done`, the method ran but has no valid result: a
        command was applied, so do not repeat it.
      content: *problem
    NotApplied:
      description: The request was not applied. Retry after the time in Retry-After.
      content: *problem
    Unknown:
      description: >-
        It may have happened, or may yet, at most once. With an Idempotency-Key retry with the
        same one.
      content: *problem
