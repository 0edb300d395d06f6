"""The network between the nodes of a recording. It delays and loses their messages, so that a passing state lasts."""
import asyncio
import struct
import threading

from .stored import Decoder

PART = 1 << 31
NODE_ROLE = 2
MAP_NEWS, PEER_MESSAGES = 18, 20


class Relay:
    """`passes(sender, receiver, frame)` decides on each frame that a node sends to another. It gets their names."""

    def __init__(self):
        self.passes = lambda sender, receiver, frame: True
        self.delay = 0
        self.names = {}  # by the members' numbers
        self._doors = []
        self._loop = asyncio.new_event_loop()
        threading.Thread(target=self._loop.run_forever, daemon=True).start()

    def forward(self, name, public_host, host, port):
        opening = asyncio.start_server(lambda *near: self._connect(name, host, port, *near), public_host, port)
        self._doors.append(asyncio.run_coroutine_threadsafe(opening, self._loop).result())

    def cut(self):
        self.passes = lambda sender, receiver, frame: False

    def close(self):
        async def close_doors():
            for door in self._doors:
                door.close()
        asyncio.run_coroutine_threadsafe(close_doors(), self._loop).result()

    async def _connect(self, receiver, host, port, near_reader, near_writer):
        ends = [near_writer]
        try:
            far_reader, far_writer = await asyncio.open_connection(host, port)
            ends.append(far_writer)
            pumps = [asyncio.create_task(self._pass_frames(receiver, near_reader, far_writer)),
                     asyncio.create_task(self._pass_bytes(far_reader, near_writer))]
            await asyncio.wait(pumps, return_when=asyncio.FIRST_COMPLETED)
            for pump in pumps:
                pump.cancel()
            await asyncio.gather(*pumps, return_exceptions=True)
        except OSError:
            pass
        for end in ends:
            end.close()

    @staticmethod
    async def _pass_bytes(reader, writer):
        while data := await reader.read(1 << 16):
            writer.write(data)

    async def _pass_frames(self, receiver, reader, writer):
        hello = await read_frame(reader)
        writer.write(hello)
        *_, role, _, number = Decoder(hello[5:]).numbers(7)
        if role != NODE_ROLE:
            return await self._pass_bytes(reader, writer)
        parts = b""
        while True:
            frame = await read_frame(reader)
            # A message in parts passes whole or not at all.
            if frame[3] & 0x80:
                parts += frame
                if frame[5:9] != bytes(4):
                    continue
                frame, parts = parts, b""
            if self.passes(self.names.get(number), receiver, frame):
                self._loop.call_later(self.delay, lambda late: writer.is_closing() or writer.write(late), frame)


async def read_frame(reader):
    head = await reader.readexactly(4)
    return head + await reader.readexactly(struct.unpack("<I", head)[0] % PART)
