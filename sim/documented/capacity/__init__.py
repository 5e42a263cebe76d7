"""Predicts the capacity of the documented platform with a queueing network of measured costs. Needs no server.

A request costs each component a measured amount of CPU time (``sim capacity --calibrate``). A component is a queueing
station with as many servers as its pods' CPU limits allow; requests arrive at random and wait there. What was a
stand-in, or was loaded by one, is no part of a forecast (:mod:`.stand_ins`).
"""
