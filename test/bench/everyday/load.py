"""Sends unpipelined requests at an even pace, and prints their latencies in milliseconds as JSON. Node's timers are too coarse for that.

    load.py resp|etcd HOST PORT PASSWORD RATE SECONDS
"""
import collections, json, random, select, socket, struct, sys, time

CONNECTIONS, KEYS, VALUE = 20, 20_000, 'v' * 200
protocol, host, port, password, rate, seconds = sys.argv[1:]
interval, count = 1 / float(rate), int(float(rate) * float(seconds))


class RespClient:
    def __init__(self, connection):
        self.connection = connection
        if password:
            self.call('AUTH', password)
            self.receive()

    def call(self, *words):
        self.connection.sendall((f'*{len(words)}\r\n' + ''.join(f'${len(word)}\r\n{word}\r\n' for word in words)).encode())

    def write(self, key):
        self.call('SET', key, VALUE, 'EX', '3600')

    def read(self, key):
        self.call('GET', key)

    def receive(self):
        """Returns whether the reply is complete."""
        reply = self.connection.recv(4096)
        if not reply.startswith((b'+', b'$')):
            sys.exit(f'unexpected reply: {reply}')
        return True


class EtcdClient:
    """As much of gRPC as one call at a time needs. The JSON gateway would add to etcd's CPU time."""
    DATA, HEADERS, RESET, SETTINGS, PING, GO_AWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
    END_STREAM, ACK, END_HEADERS = 1, 1, 4
    HEADER_BYTES = 9

    def __init__(self, connection):
        self.connection, self.stream, self.input, self.has_message = connection, -1, b'', False
        window = self.frame(self.WINDOW_UPDATE, 0, 0, struct.pack('>I', 2 ** 30))
        connection.sendall(b'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n' + self.frame(self.SETTINGS, 0, 0, b'') + window)
        self.read('key')
        while not self.receive():
            pass

    @staticmethod
    def frame(kind, flags, stream, payload):
        return struct.pack('>IBI', len(payload) << 8 | kind, flags, stream) + payload

    @staticmethod
    def sized(text):
        """A string of protobuf below 16 KiB, or of HPACK below 127 bytes."""
        size = len(text)
        return bytes([size] if size < 128 else [size & 127 | 128, size >> 7]) + text.encode()

    def call(self, method, *fields):
        self.stream, self.has_message = self.stream + 2, False
        # By HPACK's static table: POST, http, the path, the authority and the content type.
        headers = b'\x83\x86\x04%b\x01%b\x0f\x10%b' % tuple(map(self.sized, (f'/etcdserverpb.KV/{method}', host, 'application/grpc')))
        message = b''.join(bytes([number << 3 | 2]) + self.sized(text) for number, text in enumerate(fields, 1))
        self.connection.sendall(
            self.frame(self.HEADERS, self.END_HEADERS, self.stream, headers)
            + self.frame(self.DATA, self.END_STREAM, self.stream, struct.pack('>BI', 0, len(message)) + message))

    def write(self, key):
        self.call('Put', key, VALUE)

    def read(self, key):
        self.call('Range', key)

    def receive(self):
        self.input += self.connection.recv(4096) or sys.exit('etcd has closed the connection')
        is_complete = False
        while len(self.input) >= (end := self.HEADER_BYTES + int.from_bytes(self.input[:3], 'big')):
            kind, flags, payload, self.input = *self.input[3:5], self.input[self.HEADER_BYTES:end], self.input[end:]
            if kind in (self.SETTINGS, self.PING) and not flags & self.ACK:
                self.connection.sendall(self.frame(kind, self.ACK, 0, payload if kind == self.PING else b''))
            self.has_message |= kind == self.DATA
            is_complete |= kind == self.HEADERS and flags & self.END_STREAM != 0
            if kind in (self.RESET, self.GO_AWAY) or (is_complete and not self.has_message):
                sys.exit(f'etcd has refused a call: {payload}')
        return is_complete


clients = {}
for _ in range(CONNECTIONS):
    connection = socket.create_connection((host, int(port)))
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    clients[connection] = {'resp': RespClient, 'etcd': EtcdClient}[protocol](connection)

idle, due_times, waits, number, start = collections.deque(clients), {}, [], 0, time.perf_counter()
while len(waits) < count:
    due = start + number * interval
    pause = due - time.perf_counter() if idle and number < count else 1
    if pause <= 0:
        client = clients[idle.popleft()]
        (client.write if random.random() < 0.5 else client.read)(f'key:{random.randrange(KEYS)}')
        due_times[client.connection] = due
        number += 1
        continue
    for connection in select.select(due_times, [], [], pause)[0]:
        if clients[connection].receive():
            waits.append(round(1000 * (time.perf_counter() - due_times.pop(connection)), 3))
            idle.append(connection)
json.dump(waits, sys.stdout)
