"""What scenarios may ask of each sort of server, real or in memory."""
