"""Piper's own HTTP server and arguments, with faults before each synthesis."""
import faults
from piper import PiperVoice, http_server

synthesize = PiperVoice.synthesize


def with_faults(voice, text, *arguments, **options):
    faults.run(text)
    return synthesize(voice, text, *arguments, **options)


faults.start()
PiperVoice.synthesize = with_faults
http_server.main()
